/** Maps the English phrases in placement explanations to Russian. */
const PHRASES: ReadonlyArray<readonly [english: RegExp, russian: string]> = [
  [/preferred region/, 'выбран игроком'],
  [/latency: (\d+) ms/, 'задержка: $1 мс'],
  [/measured/, 'измерена'],
  [/estimated from (\d+) km/, 'оценка по расстоянию $1 км'],
  [/average of the other regions/, 'средняя по остальным регионам'],
  [/load penalty: \+(\d+) ms/, 'штраф за нагрузку: +$1 мс'],
  [/(\d+) active, (\d+) in the busiest region/, 'сессий: $1, в самом загруженном регионе: $2'],
  [/(\d+)% full/, 'заполнен на $1%'],
  [/affinity bonus: -(\d+) ms \(last played here\)/, 'бонус за прошлую сессию в этом регионе: -$1 мс'],
  [/next in the rotation/, 'следующий в очереди'],
  [/position (\d+) in the rotation/, '$1-й в очереди'],
  [/alphabetical order/, 'по алфавиту'],
  [/unauthenticated, so ranked after authenticated servers/, 'не аутентифицирован, поэтому в конце списка'],
  [/missed heartbeats/, 'не отвечает'],
  [/draining/, 'выводится из работы'],
  [/capacity is 0/, 'ёмкость равна 0'],
  [/full: (\d+) of (\d+) sessions in the region/, 'нет мест: занято $1 из $2'],
  [
    /circuit breaker is open.* (\d+) seconds/,
    'временно исключён из-за ошибок; повторная попытка в течение $1 с',
  ],
]

/** Translates the placement API's `reason` field from English. Unknown phrases are left unchanged. */
export function placementReasonInRussian(reason: string): string {
  return PHRASES.reduce((text, [english, russian]) => text.replace(english, russian), reason)
}
