import { formatDuration, type Messages } from './messages.ts'

const rules = new Intl.PluralRules('ru')
const pluralForm = (count: number, one: string, few: string, many = few) =>
  ({ one, few })[rules.select(count) as 'one' | 'few'] ?? many
const pluralize = (count: number, one: string, few: string, many: string) =>
  `${count.toLocaleString('ru')} ${pluralForm(count, one, few, many)}`
const players = (count: number) => pluralize(count, 'игрок', 'игрока', 'игроков')
const sessions = (count: number) => pluralize(count, 'сессия', 'сессии', 'сессий')

export const RUSSIAN: Messages = {
  locale: 'ru',
  views: {
    now: 'Сейчас',
    sessions: 'Сессии',
    matches: 'Матчи',
    regions: 'Регионы',
    mesh: 'Сеть',
    lab: 'Лаборатория',
  },
  connectionStatus: {
    connecting: () => 'подключение',
    live: (server) => `на связи ${server}`,
    lost: (server) => `нет связи с ${server}`,
    refused: () => 'нужен токен',
  },
  staleDataWarning: (seconds) =>
    `Этот сервер не отвечает. Данным ${pluralize(seconds, 'секунда', 'секунды', 'секунд')}.`,
  otherServers: 'Другие серверы:',
  token: {
    problems: {
      missing: 'Нужен токен оператора.',
      invalid: 'Токен недействителен или отозван.',
      readOnly: 'Этот токен даёт доступ только для чтения.',
    },
    hint: 'Создайте токен одной из этих команд и вставьте его ниже. Он хранится только в этой вкладке.',
    withCompose: 'В Docker Compose',
    withoutCompose: 'На главном сервере',
    field: 'Токен оператора',
    submit: 'Применить',
  },
  now: {
    noPlayers: (servers) => `${pluralize(servers, 'сервер', 'сервера', 'серверов')}, игроков пока нет.`,
    hint: 'Впустите игроков, затем остановите регион и смотрите, как они играют дальше.',
    mapHint:
      'Точка — игрок, цвет — регион, где он начал. Все серверы работают на этой машине; карта показывает, где они стояли бы.',
    playersOnline: (count, places) =>
      `${pluralForm(count, 'Играет', 'Играют')} ${players(count)}: ${places}.`,
    playersInRegion: (count, region) => `${count} в ${region}`,
    outage: (region) => `${region} не работает.`,
    outageNoPlayers: (region) => `${region} не работает. Игроков там не было.`,
    outageAllMoved: (region, count, to) =>
      count === 1
        ? `${region} не работает. Его игрок играет дальше в ${to}.`
        : `${region} не работает. Все его игроки (${count}) играют дальше в ${to}.`,
    outageSomeMoved: (region, moved, count, to, left) =>
      moved === 0
        ? `${region} не работает. ${count === 1 ? 'Его игрок' : `Его игроки (${count})`} в пути.`
        : `${region} не работает. ${moved} из ${pluralize(count, 'игрока', 'игроков', 'игроков')} ${pluralForm(moved, 'играет', 'играют')} дальше в ${to}, ещё ${left} в пути.`,
    allRegionsAvailable: (count, regions) =>
      `${count === undefined ? 'Р' : `${sessions(count)}, р`}егионов: ${regions}.`,
    regionsUnavailable: (regions, count) =>
      `Не отвечает: ${regions}.${count === undefined ? '' : ` Там ${sessions(count)}.`}`,
    noRegions: 'Региональных серверов пока нет.',
    addPlayers: (count) => `Впустить ${players(count)}`,
    removePlayers: 'Отпустить игроков',
    killRegion: (region) => `Остановить ${region}`,
    restartRegion: (region) => `Запустить ${region}`,
    failoverTitle: 'Проверка отказоустойчивости',
    failoverHint:
      'Если Gamemesh запущен в Docker Compose, остановите регион из терминала. Подключённые игроки перейдут в другой регион и сохранят свои сессии.',
    stats: {
      sessionsLost: 'Потеряно сессий',
      noResponse: 'Очки без ответа',
      outOf: (total) => `из ${total}`,
      sessionsMoved: 'Перешли в другой регион',
      longestInterruption: 'Дольше всего ждали',
      medianResponseTime: 'Время ответа, медиана',
      sessions: 'Активных сессий',
      regions: 'Регионов на связи',
      servers: 'Серверов в сети',
    },
    eventsTitle: 'Что произошло',
    noEvents: 'Пока ничего.',
    withCurl: 'Вручную',
    inGame: 'В игре',
    maxResponseTime: 'самое долгое',
    responseTimesTitle: 'Сколько игроки ждут ответа',
  },
  event(event) {
    switch (event.kind) {
      case 'away':
        return `${event.region} пропал`
      case 'back':
        return `${event.region} снова работает`
      case 'new':
        return `Появился ${event.region}`
      case 'drained':
        return `${event.region} освобождается`
      case 'released':
        return `${event.region} снова принимает сессии`
      case 'moved':
        return `Перешли из ${event.from} в ${event.to}: ${sessions(event.sessions)}`
      case 'came': {
        const places = Object.entries(event.players).map(([region, count]) => `${count} в ${region}`)
        return `Пришли игроки: ${places.join(', ')}`
      }
      case 'went':
        return `${pluralForm(event.players, 'Ушёл', 'Ушли')} ${players(event.players)}`
      case 'killed':
        return `${event.region} остановлен, в нём было: ${players(event.players)}`
      default:
        return `${event.players === 1 ? `Игрок из ${event.region} играет` : `Все игроки ${event.region} (${event.players}) играют`} дальше, дольше всего ждали ${formatDuration(event.longestPauseMs, 'мс', 'с')}`
    }
  },
  copy: 'Копировать',
  copied: 'Скопировано',
  status: { up: 'работает', draining: 'освобождается', away: 'нет связи' },
  sessions: {
    find: 'Найти',
    placeholder: 'имя игрока или id сессии',
    noResults: 'Такой сессии нет.',
    defaultListHint:
      'Последние активные сессии регионов. Найдите игрока по имени, чтобы увидеть, где он и как туда попал.',
    columns: ['игрок', 'регион', 'начало', 'состояние'],
    state: { active: 'активна', exited: 'завершена', expired: 'истекла' },
    startedIn: (region) => `начало в ${region}`,
    movedBetween: (from, to) => `переход из ${from} в ${to}`,
    endReason: { exited: 'завершена', expired: 'истекла' },
    moveTo: 'Перевести в',
    endSession: 'Завершить',
    confirmEnd: (user) => `Завершить сессию игрока ${user}? Он выйдет из игры.`,
  },
  matches: {
    off: 'Подбор матчей выключен.',
    offHint:
      'Чтобы включить его, опишите очереди в JSON-файле, укажите путь к нему в MATCH_QUEUES на каждом сервере и перезапустите серверы.',
    waiting: (count) =>
      count === 0
        ? 'В очередях нет игроков.'
        : `${players(count)} ${pluralForm(count, 'ожидает', 'ожидают')} матча.`,
    noMatcher: 'Сервер подбора не отвечает.',
    incomplete: (servers) => `Нет ответа от ${servers}. Данные на этой странице могут быть неполными.`,
    queuesTitle: 'Очереди',
    queueColumns: [
      'Очередь',
      'Ожидают',
      'Старейшая заявка',
      'Подобрано',
      'Среднее ожидание',
      'Макс. ожидание',
      'Тайм-ауты',
      'Сбои запуска',
      'Режим',
      'Сервер подбора',
    ],
    mode: { shared_state: 'общее состояние', game_server: 'игровой сервер' },
    duration: (ms) => formatDuration(ms, 'мс', 'с'),
    windowHint: (minutes) =>
      `Подобранные заявки, время ожидания, тайм-ауты и сбои запуска указаны за последние ${minutes} мин.`,
    matchId: 'ID матча',
    recentTitle: 'Последние матчи',
    noMatches: 'Матчей пока не было.',
    matchColumns: ['Матч', 'Очередь', 'Статус', 'Регион', 'Игроки', 'Начало'],
    status: { placing: 'ожидает игровой сервер', running: 'идёт', ended: 'завершён' },
    endReason: {
      finished: 'завершён',
      abandoned: 'завершён: все игроки вышли',
      expired: 'завершён: время истекло',
      server_lost: 'завершён: игровой сервер потерян',
    },
    team: (number) => `Команда ${number}`,
    left: '(вышел)',
    epochColumns: ['Эпоха', 'Регион', 'Начало', 'Игровой сервер'],
    epochOutcome: {
      pending: 'запрошен',
      allocated: 'выделен',
      replaced: 'заменён',
      failed: 'не удалось выделить',
    },
  },
  regions: {
    columns: ['регион', 'состояние', 'сессии', 'серверы'],
    noLimit: 'без предела',
    nextPlacement: (region, policy) => `Следующий игрок попадёт в ${region}, по правилу «${policy}».`,
    noPlacement: 'Следующего игрока не примет ни один регион.',
    playerLatency: 'Игрок, у которого',
    preferredRegion: 'хочет в',
    anyRegion: 'любой регион',
    reasonColumn: 'почему',
    mainOnlyHint: 'Куда попадёт следующий игрок, знает главный сервер; он же освобождает регионы:',
    drain: (region) => `Освободить ${region}`,
    stopDraining: (region) => `Вернуть ${region}`,
    confirmDrain: (region) =>
      `Освободить ${region}? Новых игроков он не примет, его сессии перейдут в другие регионы.`,
  },
  mesh: {
    allAgree: (servers, slowestMs) =>
      servers === 1
        ? 'На связи только этот сервер.'
        : `Все серверы (${servers}) видят одно и то же. Последний ответил через ${slowestMs} мс.`,
    disagreement: (server, other) => `${server} видит ${other} не так, как другие.`,
    noResponse: (servers) => `Нет ответа: ${servers}.`,
    loading: 'Спрашиваем серверы, кого они видят …',
    hint: 'Строки судят, столбцы — те, о ком судят.',
    status: { alive: 'работает', suspect: 'молчит', dead: 'пропал', left: 'вышел', unknown: '-' },
    responseTime: 'ответ через',
  },
  confirm: 'Да',
  cancel: 'Отмена',
  gameLink: 'Сыграть в крестики-нолики',
  apiLink: 'API',
}
