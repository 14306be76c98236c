import { pluralize } from '../../../src/status-text/format.ts'
import { SUMMARY_EN, type SummaryMessages } from '../../../src/status-text/messages.ts'
import { OVERVIEW_EN, type OverviewMessages } from './pages/overview.ts'
import { SESSIONS_EN, type SessionsMessages } from './pages/sessions.ts'
import { MATCHES_EN, type MatchesMessages } from './pages/matches.ts'
import { REGIONS_EN, type RegionsMessages } from './pages/regions.ts'
import { CHARTS_EN, type ChartsMessages } from './pages/charts.ts'
import { PLAYERS_EN, type PlayersMessages } from './pages/players.ts'
import { MESH_EN, type MeshMessages } from './pages/mesh.ts'

export type TokenProblem = 'missing' | 'invalid' | 'readOnly'

/** The console's UI strings. To add a language, implement this interface and add it to `messagesFor`. */
export interface Messages {
  readonly locale: string
  readonly views: {
    readonly overview: string
    readonly sessions: string
    readonly leaderboard: string
    readonly matches: string
    readonly regions: string
    readonly mesh: string
    readonly lab: string
  }
  readonly connectionStatus: Readonly<
    Record<'connecting' | 'live' | 'stale' | 'rejected', (server: string) => string>
  >
  readonly staleDataWarning: (seconds: number) => string
  readonly otherServers: string
  readonly token: {
    readonly problems: Readonly<Record<TokenProblem, string>>
    readonly hint: string
    readonly inFolder: string
    readonly withGameCompose: string
    readonly withCloneCompose: string
    readonly field: string
    readonly submit: string
  }
  readonly summary: SummaryMessages
  readonly overview: OverviewMessages
  readonly copy: string
  readonly copied: string
  readonly charts: ChartsMessages
  readonly sessions: SessionsMessages
  readonly players: PlayersMessages
  readonly matches: MatchesMessages
  readonly regions: RegionsMessages
  readonly mesh: MeshMessages
  readonly confirm: string
  readonly cancel: string
  readonly apiLink: string
}

export const ENGLISH: Messages = {
  locale: 'en',
  views: {
    overview: 'Overview',
    sessions: 'Sessions',
    leaderboard: 'Leaderboard',
    matches: 'Matches',
    regions: 'Regions',
    mesh: 'Mesh',
    lab: 'Lab',
  },
  connectionStatus: {
    connecting: () => 'connecting',
    live: SUMMARY_EN.connectedTo,
    stale: (server) => `stale: no response from ${server}`,
    rejected: () => 'token required',
  },
  staleDataWarning: (seconds) =>
    `This server is not responding. The data shown is ${pluralize(seconds, 'second')} old.`,
  otherServers: 'Other servers:',
  token: {
    problems: {
      missing: 'An operator token is required.',
      invalid: 'This token is invalid or was revoked.',
      readOnly: 'This token is read-only.',
    },
    hint: 'Create a token with one of these commands and paste it below. It is stored only in this tab.',
    inFolder: 'In the folder where you started the server',
    withGameCompose: 'If your game runs in Docker Compose',
    withCloneCompose: 'If a clone of Gamemesh runs in Docker Compose',
    field: 'Operator token',
    submit: 'Use token',
  },
  summary: SUMMARY_EN,
  overview: OVERVIEW_EN,
  copy: 'Copy',
  copied: 'Copied',
  charts: CHARTS_EN,
  sessions: SESSIONS_EN,
  players: PLAYERS_EN,
  matches: MATCHES_EN,
  regions: REGIONS_EN,
  mesh: MESH_EN,
  confirm: 'Yes',
  cancel: 'Cancel',
  apiLink: 'API',
}
