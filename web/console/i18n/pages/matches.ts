import { formatDuration, pluralize, pluralFormRu, playersRu } from '../../../../src/status-text/format.ts'

export interface MatchesMessages {
  readonly off: string
  readonly offHint: string
  readonly waiting: (players: number) => string
  readonly noMatcher: string
  readonly incomplete: (servers: string) => string
  readonly queuesTitle: string
  readonly queueColumns: readonly string[]
  readonly mode: Readonly<Record<'shared_state' | 'rules' | 'game_server', string>>
  readonly duration: (ms: number) => string
  readonly windowHint: (minutes: number) => string
  readonly match: string
  readonly matchId: string
  readonly recentTitle: string
  readonly noMatches: string
  readonly matchColumns: readonly string[]
  readonly status: Readonly<Record<'lobby' | 'placing' | 'running' | 'ended' | 'void', string>>
  readonly waitingForCapacity: string
  readonly endReason: Readonly<
    Record<'finished' | 'abandoned' | 'expired' | 'server_lost' | 'rules_failed', string>
  >
  readonly timerFailed: string
  readonly runningWithFailure: string
  readonly failuresTitle: string
  readonly failuresHint: string
  readonly showFailures: string
  readonly reproduce: string
  readonly failureColumns: readonly string[]
  readonly team: (number: number) => string
  readonly left: string
  readonly epochColumns: readonly string[]
  readonly epochOutcome: Readonly<Record<'pending' | 'allocated' | 'replaced' | 'failed', string>>
  readonly private: string
  readonly async: string
  readonly code: string
  readonly host: string
  readonly ready: string
  readonly settings: string
  readonly profiles: string
  readonly emptyTeam: string
  readonly backfill: string
  readonly backfillOpen: string
  readonly startError: Readonly<
    Record<'no_capacity' | 'rejected' | 'allocation_failed' | 'member_left', string>
  >
  readonly started: string
  readonly deadline: string
  readonly ended: string
  readonly state: string
  readonly showState: string
  readonly view: string
  readonly choosePlayer: string
  readonly noView: string
  readonly turn: string
  readonly summary: string
  readonly task: string
  readonly taskStatus: (age: string, attempt: number) => string
  readonly taskWaits: (age: string) => string
  readonly log: string
  readonly logTruncated: string
  readonly logVersion: string
  readonly logTime: string
  readonly logRecipients: string
  readonly logData: string
  readonly everyone: string
  readonly nobody: string
  readonly result: string
  readonly noResult: string
  readonly webhook: string
  readonly webhookState: Readonly<Record<'pending' | 'delivered', string>>
  readonly failOver: string
  readonly confirmFailOver: string
  readonly end: string
  readonly confirmEnd: string
  readonly endLobby: string
  readonly confirmEndLobby: string
}

export const MATCHES_EN: MatchesMessages = {
  off: 'Matchmaking is off.',
  offHint:
    'To turn it on, define your queues in a JSON file, set MATCH_QUEUES to its path on every server, and restart the servers.',
  waiting: (players) =>
    players === 0
      ? 'No players are waiting for a match.'
      : `${pluralize(players, 'player')} ${players === 1 ? 'is' : 'are'} waiting for a match.`,
  noMatcher: 'A matcher is not responding.',
  incomplete: (servers) => `No response from ${servers}. The statistics on this page may be incomplete.`,
  queuesTitle: 'Queues',
  queueColumns: [
    'Queue',
    'Waiting',
    'Oldest ticket',
    'Matched',
    'Mean wait',
    'Max wait',
    'Timed out',
    'Failed starts',
    'Mode',
    'Matcher',
  ],
  mode: { shared_state: 'shared state', rules: 'rules', game_server: 'game server' },
  duration: (ms) => formatDuration(ms, 'ms', 's'),
  windowHint: (minutes) =>
    `Matched tickets, wait times, timeouts and failed starts cover the last ${minutes} minutes.`,
  match: 'Match',
  matchId: 'Match ID',
  recentTitle: 'Recent matches',
  noMatches: 'No matches have started yet.',
  matchColumns: ['Match', 'Queue', 'Status', 'Region', 'Players', 'Started'],
  status: {
    lobby: 'lobby',
    placing: 'waiting for a game server',
    running: 'running',
    ended: 'ended',
    void: 'never started',
  },
  waitingForCapacity: 'waiting for capacity: no game server is free',
  endReason: {
    finished: 'finished',
    abandoned: 'ended: all players left',
    expired: 'ended: time limit reached',
    server_lost: 'ended: game server lost',
    rules_failed: 'ended: rules failed',
  },
  timerFailed: 'paused: rules failed on the timer',
  runningWithFailure: 'running, but the rules failed',
  failuresTitle: 'The rules failed',
  failuresHint:
    'Each bug of the last 24 hours is listed once, and may affect more matches. Open its match to reproduce it.',
  showFailures: 'Show failures',
  reproduce: 'Reproduce it in your game’s folder',
  failureColumns: ['First seen', 'Source', 'Message', 'Event'],
  team: (number) => `Team ${number}`,
  left: '(left)',
  epochColumns: ['Epoch', 'Region', 'Started', 'Game server'],
  epochOutcome: {
    pending: 'requested',
    allocated: 'allocated',
    replaced: 'replaced',
    failed: 'allocation failed',
  },
  private: 'private',
  async: 'asynchronous',
  code: 'Code',
  host: '(host)',
  ready: '(ready)',
  settings: 'Settings',
  profiles: 'Profiles',
  emptyTeam: 'No players',
  backfill: 'Backfill',
  backfillOpen: 'open',
  startError: {
    no_capacity: 'The last start failed because no game server was free.',
    rejected: 'The allocator rejected the last start.',
    allocation_failed: 'The last start failed because no game server could be allocated.',
    member_left: 'The last start was canceled because a player left.',
  },
  started: 'Started',
  deadline: 'Deadline',
  ended: 'Ended',
  state: 'State',
  showState: 'Show state',
  view: 'Player’s view',
  choosePlayer: 'Choose a player',
  noView: 'This player receives no state. The player has left, or the view function failed or was throttled.',
  turn: '(to move)',
  summary: 'Summary',
  task: 'Pending task',
  taskStatus: (age, attempt) => `Requested ${age} · attempt ${attempt}`,
  taskWaits: (age) =>
    `Requested ${age} · waiting for a player’s move, because too many tasks ran without one`,
  log: 'Log',
  logTruncated: 'The log has exceeded a limit, so it lacks the later events.',
  logVersion: 'Version',
  logTime: 'Time',
  logRecipients: 'Recipients',
  logData: 'Data',
  everyone: 'everyone',
  nobody: 'nobody',
  result: 'Result',
  noResult: 'This match has no result.',
  webhook: 'Webhook',
  webhookState: { pending: 'not delivered', delivered: 'delivered' },
  failOver: 'Fail over',
  confirmFailOver: 'Move this match to a new game server? Progress since the last save will be lost.',
  end: 'End match',
  confirmEnd: 'End this match for all players? It will have no result.',
  endLobby: 'End lobby',
  confirmEndLobby: 'End this lobby for all players? Its code will stop working.',
}

export const MATCHES_RU: MatchesMessages = {
  off: 'Подбор матчей выключен.',
  offHint:
    'Чтобы включить его, опишите очереди в JSON-файле, укажите путь к нему в MATCH_QUEUES на каждом сервере и перезапустите серверы.',
  waiting: (count) =>
    count === 0
      ? 'В очередях нет игроков.'
      : `${playersRu(count)} ${pluralFormRu(count, 'ожидает', 'ожидают')} матча.`,
  noMatcher: 'Сервер подбора не отвечает.',
  incomplete: (servers) => `Нет ответа от ${servers}. Данные на этой странице могут быть неполными.`,
  queuesTitle: 'Очереди',
  queueColumns: [
    'Очередь',
    'Ожидают',
    'Самая старая заявка',
    'Подобрано',
    'Среднее ожидание',
    'Макс. ожидание',
    'Тайм-ауты',
    'Сбои запуска',
    'Режим',
    'Сервер подбора',
  ],
  mode: { shared_state: 'общее состояние', rules: 'правила', game_server: 'игровой сервер' },
  duration: (ms) => formatDuration(ms, 'мс', 'с'),
  windowHint: (minutes) =>
    `Подобранные заявки, время ожидания, тайм-ауты и сбои запуска указаны за последние ${minutes} мин.`,
  match: 'Матч',
  matchId: 'ID матча',
  recentTitle: 'Последние матчи',
  noMatches: 'Матчей пока не было.',
  matchColumns: ['Матч', 'Очередь', 'Статус', 'Регион', 'Игроки', 'Начало'],
  status: {
    lobby: 'лобби',
    placing: 'ожидает игровой сервер',
    running: 'идёт',
    ended: 'завершён',
    void: 'не состоялся',
  },
  waitingForCapacity: 'ожидает: нет свободных игровых серверов',
  endReason: {
    finished: 'завершён',
    abandoned: 'завершён: все игроки вышли',
    expired: 'завершён: время истекло',
    server_lost: 'завершён: отказал игровой сервер',
    rules_failed: 'завершён: ошибка в правилах',
  },
  timerFailed: 'приостановлен: ошибка в правилах при срабатывании таймера',
  runningWithFailure: 'идёт, но в правилах произошла ошибка',
  failuresTitle: 'Ошибки в правилах',
  failuresHint:
    'Каждая ошибка за последние сутки показана один раз и может затрагивать другие матчи. Откройте матч, чтобы воспроизвести её.',
  showFailures: 'Показать ошибки',
  reproduce: 'Как воспроизвести в папке игры',
  failureColumns: ['Впервые', 'Строка', 'Сообщение', 'Событие'],
  team: (number) => `Команда ${number}`,
  left: '(вышел)',
  epochColumns: ['Эпоха', 'Регион', 'Начало', 'Игровой сервер'],
  epochOutcome: {
    pending: 'запрошен',
    allocated: 'выделен',
    replaced: 'заменён',
    failed: 'не удалось выделить',
  },
  private: 'приватный',
  async: 'асинхронный',
  code: 'Код',
  host: '(хост)',
  ready: '(готов)',
  settings: 'Настройки',
  profiles: 'Профили',
  emptyTeam: 'Нет игроков',
  backfill: 'Добор игроков',
  backfillOpen: 'открыт',
  startError: {
    no_capacity: 'Последний запуск не удался: не было свободных игровых серверов.',
    rejected: 'Аллокатор отклонил последний запуск.',
    allocation_failed: 'Последний запуск не удался: не получилось выделить игровой сервер.',
    member_left: 'Последний запуск отменён: один из игроков вышел.',
  },
  started: 'Начало',
  deadline: 'Срок хода',
  ended: 'Окончание',
  state: 'Состояние',
  showState: 'Показать состояние',
  view: 'Что видит игрок',
  choosePlayer: 'Выберите игрока',
  noView:
    'Игрок не получает состояние: он вышел, либо функция view завершилась с ошибкой или исчерпала лимит времени.',
  turn: '(ходит)',
  summary: 'Сводка',
  task: 'Текущая задача',
  taskStatus: (age, attempt) => `Создана ${age} · попытка ${attempt}`,
  taskWaits: (age) => `Создана ${age} · ожидает хода игрока: исчерпан лимит задач без хода`,
  log: 'Журнал',
  logTruncated: 'Журнал превысил лимит, поэтому в нём нет более поздних событий.',
  logVersion: 'Версия',
  logTime: 'Время',
  logRecipients: 'Получатели',
  logData: 'Данные',
  everyone: 'все',
  nobody: 'никто',
  result: 'Результат',
  noResult: 'У этого матча нет результата.',
  webhook: 'Вебхук',
  webhookState: { pending: 'не доставлен', delivered: 'доставлен' },
  failOver: 'Сменить сервер',
  confirmFailOver:
    'Перенести матч на новый игровой сервер? Прогресс после последнего сохранения будет потерян.',
  end: 'Завершить матч',
  confirmEnd: 'Завершить матч для всех игроков? У него не будет результата.',
  endLobby: 'Закрыть лобби',
  confirmEndLobby: 'Закрыть лобби для всех игроков? Его код перестанет действовать.',
}
