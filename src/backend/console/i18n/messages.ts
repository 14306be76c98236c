import type { ConsoleEvent, ConsoleRegion } from '../state.ts'

export type TokenProblem = 'missing' | 'invalid' | 'readOnly'

/** The console's UI strings. To add a language, implement this interface and add it to `messagesFor`. */
export interface Messages {
  readonly locale: string
  readonly views: {
    readonly now: string
    readonly sessions: string
    readonly matches: string
    readonly regions: string
    readonly mesh: string
    readonly lab: string
  }
  readonly connectionStatus: Readonly<
    Record<'connecting' | 'live' | 'lost' | 'refused', (server: string) => string>
  >
  readonly staleDataWarning: (seconds: number) => string
  readonly otherServers: string
  readonly token: {
    readonly problems: Readonly<Record<TokenProblem, string>>
    readonly hint: string
    readonly withCompose: string
    readonly withoutCompose: string
    readonly field: string
    readonly submit: string
  }
  readonly now: {
    readonly noPlayers: (servers: number) => string
    readonly hint: string
    readonly mapHint: string
    readonly playersOnline: (players: number, places: string) => string
    readonly playersInRegion: (players: number, region: string) => string
    readonly outage: (region: string) => string
    readonly outageNoPlayers: (region: string) => string
    readonly outageAllMoved: (region: string, players: number, to: string) => string
    readonly outageSomeMoved: (
      region: string,
      moved: number,
      players: number,
      to: string,
      left: number,
    ) => string
    /** `sessions` is undefined until a server has reported a count. */
    readonly allRegionsAvailable: (sessions: number | undefined, regions: number) => string
    readonly regionsUnavailable: (regions: string, sessions: number | undefined) => string
    readonly noRegions: string
    readonly addPlayers: (players: number) => string
    readonly removePlayers: string
    readonly killRegion: (region: string) => string
    readonly restartRegion: (region: string) => string
    readonly failoverTitle: string
    readonly failoverHint: string
    readonly stats: {
      readonly sessionsLost: string
      readonly noResponse: string
      readonly outOf: (total: string) => string
      readonly sessionsMoved: string
      readonly longestInterruption: string
      readonly medianResponseTime: string
      readonly sessions: string
      readonly regions: string
      readonly servers: string
    }
    readonly eventsTitle: string
    readonly noEvents: string
    readonly withCurl: string
    readonly inGame: string
    readonly maxResponseTime: string
    readonly responseTimesTitle: string
  }
  readonly event: (event: ConsoleEvent) => string
  readonly copy: string
  readonly copied: string
  readonly status: Readonly<Record<ConsoleRegion['status'], string>>
  readonly sessions: {
    readonly find: string
    readonly placeholder: string
    readonly noResults: string
    readonly defaultListHint: string
    readonly columns: readonly [user: string, region: string, started: string, state: string]
    readonly state: Readonly<Record<'active' | 'exited' | 'expired', string>>
    readonly startedIn: (region: string) => string
    readonly movedBetween: (from: string, to: string) => string
    readonly endReason: Readonly<Record<'exited' | 'expired', string>>
    readonly moveTo: string
    readonly endSession: string
    readonly confirmEnd: (user: string) => string
  }
  readonly matches: {
    readonly off: string
    readonly offHint: string
    readonly waiting: (players: number) => string
    readonly noMatcher: string
    readonly incomplete: (servers: string) => string
    readonly queuesTitle: string
    readonly queueColumns: readonly string[]
    readonly mode: Readonly<Record<'shared_state' | 'game_server', string>>
    readonly duration: (ms: number) => string
    readonly windowHint: (minutes: number) => string
    readonly matchId: string
    readonly recentTitle: string
    readonly noMatches: string
    readonly matchColumns: readonly string[]
    readonly status: Readonly<Record<'placing' | 'running' | 'ended', string>>
    readonly endReason: Readonly<Record<'finished' | 'abandoned' | 'expired' | 'server_lost', string>>
    readonly team: (number: number) => string
    readonly left: string
    readonly epochColumns: readonly string[]
    readonly epochOutcome: Readonly<Record<'pending' | 'allocated' | 'replaced' | 'failed', string>>
  }
  readonly regions: {
    readonly columns: readonly [region: string, state: string, sessions: string, servers: string]
    readonly noLimit: string
    readonly nextPlacement: (region: string, policy: string) => string
    readonly noPlacement: string
    readonly playerLatency: string
    readonly preferredRegion: string
    readonly anyRegion: string
    readonly reasonColumn: string
    readonly mainOnlyHint: string
    readonly drain: (region: string) => string
    readonly stopDraining: (region: string) => string
    readonly confirmDrain: (region: string) => string
  }
  readonly mesh: {
    readonly allAgree: (servers: number, slowestMs: string) => string
    readonly disagreement: (server: string, other: string) => string
    readonly noResponse: (servers: string) => string
    /** Shown until the first server responds. */
    readonly loading: string
    readonly hint: string
    readonly status: Readonly<Record<'alive' | 'suspect' | 'dead' | 'left' | 'unknown', string>>
    readonly responseTime: string
  }
  readonly confirm: string
  readonly cancel: string
  readonly gameLink: string
  readonly apiLink: string
}

const pluralize = (count: number, noun: string) =>
  `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`

export function formatDuration(ms: number, milliseconds: string, seconds: string): string {
  return ms < 1_000 ? `${Math.round(ms)} ${milliseconds}` : `${(ms / 1_000).toFixed(1)} ${seconds}`
}

export const ENGLISH: Messages = {
  locale: 'en',
  views: {
    now: 'Now',
    sessions: 'Sessions',
    matches: 'Matches',
    regions: 'Regions',
    mesh: 'Mesh',
    lab: 'Lab',
  },
  connectionStatus: {
    connecting: () => 'connecting',
    live: (server) => `connected to ${server}`,
    lost: (server) => `disconnected from ${server}`,
    refused: () => 'token required',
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
    withCompose: 'With Docker Compose',
    withoutCompose: 'On the main server',
    field: 'Operator token',
    submit: 'Use token',
  },
  now: {
    noPlayers: (servers) => `${pluralize(servers, 'server')}, no players yet.`,
    hint: 'Add some players, then kill a region and watch them keep playing.',
    mapHint:
      'Each dot is a player, colored by starting region. All servers run on this machine, so their locations are simulated.',
    playersOnline: (players, places) => `${pluralize(players, 'player')} online: ${places}.`,
    playersInRegion: (players, region) => `${players} in ${region}`,
    outage: (region) => `${region} is unavailable.`,
    outageNoPlayers: (region) => `${region} is unavailable. It had no players.`,
    outageAllMoved: (region, players, to) =>
      players === 1
        ? `${region} is unavailable. Its player moved to ${to}.`
        : `${region} is unavailable. All ${players} of its players moved to ${to}.`,
    outageSomeMoved: (region, moved, players, to, left) =>
      moved === 0
        ? `${region} is unavailable. Its ${players === 1 ? 'player is' : `${players} players are`} reconnecting.`
        : `${region} is unavailable. ${moved} of its ${players} players moved to ${to}, and ${left} ${left === 1 ? 'is' : 'are'} reconnecting.`,
    allRegionsAvailable: (sessions, regions) =>
      `${sessions === undefined ? '' : `${pluralize(sessions, 'session')} in `}${pluralize(regions, 'region')}.`,
    regionsUnavailable: (regions, sessions) =>
      `${regions} ${regions.includes(',') ? 'are' : 'is'} unavailable${sessions === undefined ? '' : ` (${pluralize(sessions, 'session')} affected)`}.`,
    noRegions: 'No regional servers have joined yet.',
    addPlayers: (players) => `Add ${players} players`,
    removePlayers: 'Remove players',
    killRegion: (region) => `Kill ${region}`,
    restartRegion: (region) => `Restart ${region}`,
    failoverTitle: 'Test a failover',
    failoverHint:
      'If you run Gamemesh with Docker Compose, kill a region from your terminal. Its connected players move to another region and keep their sessions.',
    stats: {
      sessionsLost: 'Sessions lost',
      noResponse: 'Unacknowledged scores',
      outOf: (total) => `of ${total}`,
      sessionsMoved: 'Moved to another region',
      longestInterruption: 'Longest interruption',
      medianResponseTime: 'Median response time',
      sessions: 'Active sessions',
      regions: 'Available regions',
      servers: 'Servers in the mesh',
    },
    eventsTitle: 'Events',
    noEvents: 'No events yet.',
    withCurl: 'With curl',
    inGame: 'In your game',
    maxResponseTime: 'Maximum response time',
    responseTimesTitle: 'Player response times',
  },
  event(event) {
    switch (event.kind) {
      case 'away':
        return `${event.region} is unavailable`
      case 'back':
        return `${event.region} is available again`
      case 'new':
        return `${event.region} joined`
      case 'drained':
        return `${event.region} is draining`
      case 'released':
        return `${event.region} is accepting sessions again`
      case 'moved':
        return `${pluralize(event.sessions, 'session')} moved from ${event.from} to ${event.to}`
      case 'came': {
        const places = Object.entries(event.players).map(([region, players]) => `${players} in ${region}`)
        return `Players joined: ${places.join(', ')}`
      }
      case 'went':
        return `${pluralize(event.players, 'player')} left`
      case 'killed':
        return `${event.region} was killed with ${pluralize(event.players, 'player')} online`
      default:
        return `${event.players === 1 ? `The player from ${event.region}` : `All ${event.players} players from ${event.region}`} reconnected; the longest interruption was ${formatDuration(event.longestPauseMs, 'ms', 's')}`
    }
  },
  copy: 'Copy',
  copied: 'Copied',
  status: { up: 'available', draining: 'draining', away: 'unavailable' },
  sessions: {
    find: 'Find',
    placeholder: 'User or session ID',
    noResults: 'No sessions found.',
    defaultListHint:
      'These are the newest active sessions in each region. Search for a player to see their current region and move history.',
    columns: ['User', 'Region', 'Started', 'Status'],
    state: { active: 'active', exited: 'ended', expired: 'expired' },
    startedIn: (region) => `started in ${region}`,
    movedBetween: (from, to) => `moved from ${from} to ${to}`,
    endReason: { exited: 'ended', expired: 'expired' },
    moveTo: 'Move to',
    endSession: 'End',
    confirmEnd: (user) => `End the session for ${user}? The player will be disconnected.`,
  },
  matches: {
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
    mode: { shared_state: 'shared state', game_server: 'game server' },
    duration: (ms) => formatDuration(ms, 'ms', 's'),
    windowHint: (minutes) =>
      `Matched tickets, wait times, timeouts and failed starts cover the last ${minutes} minutes.`,
    matchId: 'Match ID',
    recentTitle: 'Recent matches',
    noMatches: 'No matches have started yet.',
    matchColumns: ['Match', 'Queue', 'Status', 'Region', 'Players', 'Started'],
    status: { placing: 'waiting for a game server', running: 'running', ended: 'ended' },
    endReason: {
      finished: 'finished',
      abandoned: 'ended: all players left',
      expired: 'ended: time limit reached',
      server_lost: 'ended: game server lost',
    },
    team: (number) => `Team ${number}`,
    left: '(left)',
    epochColumns: ['Epoch', 'Region', 'Started', 'Game server'],
    epochOutcome: {
      pending: 'requested',
      allocated: 'allocated',
      replaced: 'replaced',
      failed: 'allocation failed',
    },
  },
  regions: {
    columns: ['Region', 'Status', 'Sessions', 'Servers'],
    noLimit: 'unlimited',
    nextPlacement: (region, policy) => `The next player goes to ${region} under the "${policy}" policy.`,
    noPlacement: 'No region can accept the next player.',
    playerLatency: 'Player latency:',
    preferredRegion: 'Preferred region:',
    anyRegion: 'any region',
    reasonColumn: 'Reason',
    mainOnlyHint: 'To preview placement or drain a region, open the main server:',
    drain: (region) => `Drain ${region}`,
    stopDraining: (region) => `Stop draining ${region}`,
    confirmDrain: (region) =>
      `Drain ${region}? It will stop accepting players, and its sessions will move to other regions.`,
  },
  mesh: {
    allAgree: (servers, slowestMs) =>
      servers === 1
        ? 'This is the only server in the mesh.'
        : `All ${servers} servers agree on the membership. The slowest responded in ${slowestMs} ms.`,
    disagreement: (server, other) => `${server} does not see ${other} as healthy.`,
    noResponse: (servers) => `No response from ${servers}.`,
    loading: 'Querying the servers…',
    hint: "Each row is one server's view.",
    status: { alive: 'healthy', suspect: 'suspect', dead: 'dead', left: 'left', unknown: '-' },
    responseTime: 'Response time',
  },
  confirm: 'Yes',
  cancel: 'Cancel',
  gameLink: 'Play tic-tac-toe',
  apiLink: 'API',
}
