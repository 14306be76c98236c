import { playersRu, pluralize } from '../../../../src/status-text/format.ts'

export interface OverviewMessages {
  readonly tagline: string
  readonly cardsHint: string
  readonly playCards: string
  readonly hint: string
  readonly mapHint: string
  readonly strandedHint: string
  readonly auditScope: (sampleSize: number, reporting: number, servers: number) => string
  readonly regionKilled: (region: string) => string
  readonly removeRegion: (region: string) => string
  readonly confirmRemove: (region: string) => string
  readonly withoutLocation: string
  readonly addPlayers: (players: number) => string
  readonly removePlayers: string
  readonly killRegion: (region: string) => string
  readonly playersInRegion: (players: number) => string
  readonly restartRegion: (region: string) => string
  readonly failoverTitle: string
  readonly failoverHint: string
  readonly stats: {
    readonly sessionsLost: string
    readonly connectedPlayers: string
    readonly matchesInPlay: string
    readonly slowSaves: string
    readonly checked: (total: string) => string
    readonly outOf: (total: string) => string
    readonly longestInterruption: string
    readonly medianResponseTime: string
    readonly sessions: string
    readonly regions: string
  }
  readonly eventsTitle: string
  readonly noEvents: string
  readonly withCurl: Readonly<Record<'none' | 'guests' | 'tokens', string>>
  readonly tryRequest: string
  readonly inGame: string
  readonly maxResponseTime: string
  readonly responseTimesTitle: string
}

export const OVERVIEW_EN: OverviewMessages = {
  tagline: 'Gamemesh is a backend for turn-based and party games whose matches outlast any server.',
  cardsHint:
    'Open the card game, and select Quick play. Then kill the region that the game shows, and play on.',
  playCards: 'Play cards',
  hint: 'Add some players, then kill a region and watch them keep playing.',
  mapHint:
    'Each dot is a demo player, colored by starting region. All servers run on this machine, so their locations are simulated.',
  strandedHint:
    'A session without a connected player, such as one started with curl, is not lost. It relocates when its player returns, or after five minutes by default.',
  auditScope: (sampleSize, reporting, servers) =>
    `To detect lost sessions, the console looks up a sample of up to ${sampleSize} acknowledged sessions in the store. Servers reporting: ${reporting} of ${servers}.`,
  regionKilled: (region) => `${region} was killed`,
  removeRegion: (region) => `Remove region ${region}`,
  confirmRemove: (region) =>
    `Remove ${region} from the cluster? It will no longer be reported as unavailable. Its sessions are not deleted, and it reappears if one of its servers starts.`,
  withoutLocation: 'Regions without a location:',
  addPlayers: (players) => `Add ${players} players`,
  removePlayers: 'Remove players',
  killRegion: (region) => `Kill region ${region}`,
  playersInRegion: (players) => pluralize(players, 'player'),
  restartRegion: (region) => `Restart region ${region}`,
  failoverTitle: 'Test a failover',
  failoverHint:
    'If you run Gamemesh with Docker Compose, kill a region from your terminal. Its connected players relocate to another region and keep their sessions.',
  stats: {
    sessionsLost: 'Sessions lost',
    connectedPlayers: 'Connected players',
    matchesInPlay: 'Matches in play',
    checked: (total) => `of ${total} checked`,
    slowSaves: 'Saves slower than 10 s',
    outOf: (total) => `of ${total}`,
    longestInterruption: 'Longest interruption',
    medianResponseTime: 'Median response time',
    sessions: 'Active sessions',
    regions: 'Available regions',
  },
  eventsTitle: 'Events',
  noEvents: 'No events yet.',
  withCurl: {
    none: 'With curl',
    guests: 'With curl, in your project’s folder',
    tokens: 'With curl and a player’s token',
  },
  tryRequest: 'Try a request in the API reference',
  inGame: 'In your game',
  maxResponseTime: 'Maximum response time',
  responseTimesTitle: 'Player response times',
}

export const OVERVIEW_RU: OverviewMessages = {
  tagline:
    'Gamemesh — бэкенд для пошаговых игр и игр для компании, в котором матч переживает отказ любого сервера.',
  cardsHint:
    'Откройте игру и выберите Quick play. Затем остановите регион, который она показывает, и играйте дальше.',
  playCards: 'Сыграть в карты',
  hint: 'Добавьте игроков, затем остановите регион и убедитесь, что игра продолжается.',
  mapHint:
    'Каждая точка — демоигрок, её цвет — регион, в котором началась сессия. Все серверы запущены на этом компьютере, поэтому их расположение условно.',
  strandedHint:
    'Сессия без подключённого игрока, например начатая через curl, не теряется. Она будет перенесена, когда игрок вернётся, или автоматически (по умолчанию через пять минут).',
  auditScope: (sampleSize, reporting, servers) =>
    `Чтобы обнаружить потери, консоль выборочно сверяет с хранилищем до ${sampleSize} подтверждённых сессий. Серверов на связи: ${reporting} из ${servers}.`,
  regionKilled: (region) => `Остановка ${region}`,
  removeRegion: (region) => `Удалить ${region}`,
  confirmRemove: (region) =>
    `Удалить регион ${region} из кластера? Он больше не будет считаться недоступным. Его сессии сохранятся, а сам он снова появится, если запустить любой из его серверов.`,
  withoutLocation: 'Регионы без координат:',
  addPlayers: (count) => `Добавить ${playersRu(count)}`,
  removePlayers: 'Убрать игроков',
  killRegion: (region) => `Остановить ${region}`,
  playersInRegion: playersRu,
  restartRegion: (region) => `Запустить ${region}`,
  failoverTitle: 'Проверка отказоустойчивости',
  failoverHint:
    'Если Gamemesh запущен в Docker Compose, остановите регион из терминала. Подключённые игроки перейдут в другой регион и сохранят свои сессии.',
  stats: {
    sessionsLost: 'Потеряно сессий',
    connectedPlayers: 'Игроков онлайн',
    matchesInPlay: 'Идёт матчей',
    checked: (total) => `проверено: ${total}`,
    slowSaves: 'Сохранений дольше 10 с',
    outOf: (total) => `из ${total}`,
    longestInterruption: 'Самый долгий перерыв',
    medianResponseTime: 'Медиана времени ответа',
    sessions: 'Активные сессии',
    regions: 'Доступные регионы',
  },
  eventsTitle: 'События',
  noEvents: 'Событий пока нет.',
  withCurl: {
    none: 'Через curl',
    guests: 'Через curl, из папки проекта',
    tokens: 'Через curl, с токеном игрока',
  },
  tryRequest: 'Отправить запрос из справочника API',
  inGame: 'В коде игры',
  maxResponseTime: 'Максимальное время ответа',
  responseTimesTitle: 'Время ответа игрокам',
}
