export interface PlayersMessages {
  readonly player: string
  readonly activeIn: string
  readonly score: string
  readonly matchmaking: string
  readonly inQueue: string
  readonly inLobby: string
  readonly inMatch: string
  readonly currentMatch: string
  readonly lastMatch: string
  readonly matches: string
  readonly matchColumns: readonly string[]
  readonly turn: string
  readonly noSessions: string
  readonly metadata: string
  readonly protectedMetadata: string
  readonly history: string
  readonly startedIn: (region: string) => string
  readonly relocatedBetween: (from: string, to: string) => string
  readonly relocateTo: (region: string) => string
  readonly endSession: string
  readonly confirmEnd: (user: string) => string
  readonly leaderboardHint: string
  readonly noScores: string
  readonly rank: string
  readonly updated: string
}

export const PLAYERS_EN: PlayersMessages = {
  player: 'Player',
  activeIn: 'Active session in',
  score: 'Score',
  matchmaking: 'Matchmaking',
  inQueue: 'In queue',
  inLobby: 'In a lobby',
  inMatch: 'In a match',
  currentMatch: 'Current match',
  lastMatch: 'Last match',
  matches: 'Matches',
  matchColumns: ['Match', 'Queue', 'Status', 'Turn', 'Deadline', 'Started'],
  turn: 'Turn',
  noSessions: 'This player has no sessions.',
  metadata: 'Public metadata',
  protectedMetadata: 'Protected metadata',
  history: 'Session history',
  startedIn: (region) => `started in ${region}`,
  relocatedBetween: (from, to) => `relocated from ${from} to ${to}`,
  relocateTo: (region) => `Relocate to ${region}`,
  endSession: 'End session',
  confirmEnd: (user) => `End the session for ${user}? The player will be disconnected.`,
  leaderboardHint: 'The top 100 players by score. Players with equal scores share a rank.',
  noScores: 'No scores have been saved yet.',
  rank: 'Rank',
  updated: 'Updated',
}

export const PLAYERS_RU: PlayersMessages = {
  player: 'Игрок',
  activeIn: 'Регион активной сессии',
  score: 'Очки',
  matchmaking: 'Подбор матча',
  inQueue: 'В очереди',
  inLobby: 'В лобби',
  inMatch: 'В матче',
  currentMatch: 'Текущий матч',
  lastMatch: 'Последний матч',
  matches: 'Матчи',
  matchColumns: ['Матч', 'Очередь', 'Статус', 'Ходит', 'Срок хода', 'Начало'],
  turn: 'Ходит',
  noSessions: 'У этого игрока нет сессий.',
  metadata: 'Публичные метаданные',
  protectedMetadata: 'Защищённые метаданные',
  history: 'История сессии',
  startedIn: (region) => `начата в ${region}`,
  relocatedBetween: (from, to) => `перенесена из ${from} в ${to}`,
  relocateTo: (region) => `Перенести в ${region}`,
  endSession: 'Завершить сессию',
  confirmEnd: (user) => `Завершить сессию игрока ${user}? Игрок будет отключён.`,
  leaderboardHint: '100 лучших игроков по очкам. Игроки с равным числом очков делят место.',
  noScores: 'Пока ни у кого нет очков.',
  rank: 'Место',
  updated: 'Обновлено',
}
