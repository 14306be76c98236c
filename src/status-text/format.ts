export const pluralize = (count: number, noun: string) =>
  `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`

export function formatDuration(ms: number, milliseconds: string, seconds: string): string {
  return ms < 1_000 ? `${Math.round(ms)} ${milliseconds}` : `${(ms / 1_000).toFixed(1)} ${seconds}`
}

/** Formats a duration as a stopwatch does, such as `61:05.2`. */
export function formatElapsed(ms: number): string {
  const tenths = Math.floor(ms / 100)
  return `${Math.floor(tenths / 600)}:${((tenths % 600) / 10).toFixed(1).padStart(4, '0')}`
}

const RUSSIAN_PLURALS = new Intl.PluralRules('ru')
export const pluralFormRu = (count: number, one: string, few: string, many = few) =>
  ({ one, few })[RUSSIAN_PLURALS.select(count) as 'one' | 'few'] ?? many
export const pluralizeRu = (count: number, one: string, few: string, many: string) =>
  `${count.toLocaleString('ru')} ${pluralFormRu(count, one, few, many)}`
export const playersRu = (count: number) => pluralizeRu(count, 'игрок', 'игрока', 'игроков')
export const sessionsRu = (count: number) => pluralizeRu(count, 'сессия', 'сессии', 'сессий')
