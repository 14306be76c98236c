import type { ConsoleEvent, ConsoleRegion } from '../state.ts'

/** The console's UI strings. To add a language, implement this interface and add it to `messagesFor`. */
export interface Messages {
  readonly locale: string
  readonly views: {
    readonly now: string
    readonly sessions: string
    readonly regions: string
    readonly mesh: string
    readonly lab: string
  }
  readonly link: Readonly<Record<'connecting' | 'live' | 'lost' | 'refused', (server: string) => string>>
  readonly lost: (seconds: number) => string
  readonly others: string
  readonly token: { readonly title: string; readonly hint: string; readonly use: string }
  readonly now: {
    readonly noPlayers: (servers: number) => string
    readonly hint: string
    readonly mapHint: string
    readonly playing: (players: number, places: string) => string
    readonly inRegion: (players: number, region: string) => string
    readonly down: (region: string) => string
    readonly downEmpty: (region: string) => string
    readonly downAll: (region: string, players: number, to: string) => string
    readonly downSome: (region: string, moved: number, players: number, to: string, left: number) => string
    /** `sessions` is undefined until a server has reported a count. */
    readonly allUp: (sessions: number | undefined, regions: number) => string
    readonly unavailable: (regions: string, sessions: number | undefined) => string
    readonly noRegions: string
    readonly addPlayers: (players: number) => string
    readonly removePlayers: string
    readonly kill: (region: string) => string
    readonly start: (region: string) => string
    readonly stats: {
      readonly lost: string
      readonly unanswered: string
      readonly of: (answers: string) => string
      readonly moved: string
      readonly pause: string
      readonly answer: string
      readonly sessions: string
      readonly regions: string
      readonly servers: string
    }
    readonly eventsTitle: string
    readonly noEvents: string
    readonly withCurl: string
    readonly inGame: string
    readonly longest: string
    readonly answers: string
  }
  readonly event: (event: ConsoleEvent) => string
  readonly copy: string
  readonly copied: string
  readonly status: Readonly<Record<ConsoleRegion['status'], string>>
  readonly sessions: {
    readonly find: string
    readonly placeholder: string
    readonly none: string
    readonly first: string
    readonly columns: readonly [user: string, region: string, started: string, state: string]
    readonly state: Readonly<Record<'active' | 'exited' | 'expired', string>>
    readonly started: (region: string) => string
    readonly moved: (from: string, to: string) => string
    readonly over: Readonly<Record<'exited' | 'expired', string>>
    readonly moveTo: string
    readonly end: string
    readonly confirmEnd: (user: string) => string
  }
  readonly regions: {
    readonly columns: readonly [region: string, state: string, sessions: string, servers: string]
    readonly noLimit: string
    readonly where: (region: string, policy: string) => string
    readonly noPlacement: string
    readonly from: string
    readonly preferredRegion: string
    readonly any: string
    readonly why: string
    readonly mainOnly: string
    readonly drain: (region: string) => string
    readonly release: (region: string) => string
    readonly confirmDrain: (region: string) => string
  }
  readonly mesh: {
    readonly same: (servers: number, slowestMs: string) => string
    readonly differ: (server: string, other: string) => string
    readonly silent: (servers: string) => string
    /** Shown until the first server responds. */
    readonly loading: string
    readonly hint: string
    readonly status: Readonly<Record<'alive' | 'suspect' | 'dead' | 'left' | 'unknown', string>>
    readonly responseTime: string
  }
  readonly yes: string
  readonly no: string
  readonly more: string
}

const pluralize = (count: number, noun: string) =>
  `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`

export function formatDuration(ms: number, milliseconds: string, seconds: string): string {
  return ms < 1_000 ? `${Math.round(ms)} ${milliseconds}` : `${(ms / 1_000).toFixed(1)} ${seconds}`
}

export const ENGLISH: Messages = {
  locale: 'en',
  views: { now: 'Now', sessions: 'Sessions', regions: 'Regions', mesh: 'Mesh', lab: 'Lab' },
  link: {
    connecting: () => 'connecting',
    live: (server) => `connected to ${server}`,
    lost: (server) => `disconnected from ${server}`,
    refused: () => 'token required',
  },
  lost: (seconds) => `This server is not responding. The data shown is ${pluralize(seconds, 'second')} old.`,
  others: 'Other servers:',
  token: {
    title: 'This cluster is protected.',
    hint: 'Run "gamemesh token NAME" and paste the token here. It is stored only in this tab.',
    use: 'Open the console',
  },
  now: {
    noPlayers: (servers) => `${pluralize(servers, 'server')}, no players yet.`,
    hint: 'Add some players, then kill a region and watch them keep playing.',
    mapHint:
      'Each dot is a player, colored by starting region. All servers run on this machine, so their locations are simulated.',
    playing: (players, places) => `${pluralize(players, 'player')} online: ${places}.`,
    inRegion: (players, region) => `${players} in ${region}`,
    down: (region) => `${region} is unavailable.`,
    downEmpty: (region) => `${region} is unavailable. It had no players.`,
    downAll: (region, players, to) =>
      players === 1
        ? `${region} is unavailable. Its player moved to ${to}.`
        : `${region} is unavailable. All ${players} of its players moved to ${to}.`,
    downSome: (region, moved, players, to, left) =>
      moved === 0
        ? `${region} is unavailable. Its ${players === 1 ? 'player is' : `${players} players are`} reconnecting.`
        : `${region} is unavailable. ${moved} of its ${players} players moved to ${to}, and ${left} ${left === 1 ? 'is' : 'are'} reconnecting.`,
    allUp: (sessions, regions) =>
      `${sessions === undefined ? '' : `${pluralize(sessions, 'session')} in `}${pluralize(regions, 'region')}.`,
    unavailable: (regions, sessions) =>
      `${regions} ${regions.includes(',') ? 'are' : 'is'} unavailable${sessions === undefined ? '' : ` (${pluralize(sessions, 'session')} affected)`}.`,
    noRegions: 'No regional servers have joined yet.',
    addPlayers: (players) => `Add ${players} players`,
    removePlayers: 'Remove players',
    kill: (region) => `Kill ${region}`,
    start: (region) => `Restart ${region}`,
    stats: {
      lost: 'Sessions lost',
      unanswered: 'Unacknowledged scores',
      of: (answers) => `of ${answers}`,
      moved: 'Moved to another region',
      pause: 'Longest interruption',
      answer: 'Median response time',
      sessions: 'Active sessions',
      regions: 'Available regions',
      servers: 'Servers in the mesh',
    },
    eventsTitle: 'Events',
    noEvents: 'No events yet.',
    withCurl: 'With curl',
    inGame: 'In your game',
    longest: 'Maximum response time',
    answers: 'Player response times',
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
    none: 'No sessions found.',
    first:
      'These are the newest active sessions in each region. Search for a player to see their current region and move history.',
    columns: ['User', 'Region', 'Started', 'Status'],
    state: { active: 'active', exited: 'ended', expired: 'expired' },
    started: (region) => `started in ${region}`,
    moved: (from, to) => `moved from ${from} to ${to}`,
    over: { exited: 'ended', expired: 'expired' },
    moveTo: 'Move to',
    end: 'End',
    confirmEnd: (user) => `End the session for ${user}? The player will be disconnected.`,
  },
  regions: {
    columns: ['Region', 'Status', 'Sessions', 'Servers'],
    noLimit: 'unlimited',
    where: (region, policy) => `The next player goes to ${region} under the "${policy}" policy.`,
    noPlacement: 'No region can accept the next player.',
    from: 'Player latency:',
    preferredRegion: 'Preferred region:',
    any: 'any region',
    why: 'Reason',
    mainOnly: 'To preview placement or drain a region, open the main server:',
    drain: (region) => `Drain ${region}`,
    release: (region) => `Stop draining ${region}`,
    confirmDrain: (region) =>
      `Drain ${region}? It will stop accepting players, and its sessions will move to other regions.`,
  },
  mesh: {
    same: (servers, slowestMs) =>
      servers === 1
        ? 'This is the only server in the mesh.'
        : `All ${servers} servers agree on the membership. The slowest responded in ${slowestMs} ms.`,
    differ: (server, other) => `${server} does not see ${other} as healthy.`,
    silent: (servers) => `No response from ${servers}.`,
    loading: 'Querying the servers…',
    hint: "Each row is one server's view.",
    status: { alive: 'healthy', suspect: 'suspect', dead: 'dead', left: 'left', unknown: '-' },
    responseTime: 'Response time',
  },
  yes: 'Yes',
  no: 'Cancel',
  more: 'API',
}
