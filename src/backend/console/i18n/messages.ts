import type { ConsoleEvent, ConsoleRegion } from '../state.ts'

/** All texts of the console. Another language is one more such object, chosen by the browser's language. */
export interface Words {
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
    readonly downSome: (region: string, there: number, players: number, to: string, left: number) => string
    /** Without a number of sessions until a server has told it. */
    readonly allUp: (sessions: number | undefined, regions: number) => string
    readonly away: (regions: string, sessions: number | undefined) => string
    readonly noRegions: string
    readonly letIn: (players: number) => string
    readonly sendHome: string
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
    readonly happened: string
    readonly nothingHappened: string
    readonly byHand: string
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
    readonly nowhere: string
    readonly from: string
    readonly wants: string
    readonly any: string
    readonly why: string
    readonly atMain: string
    readonly drain: (region: string) => string
    readonly release: (region: string) => string
    readonly confirmDrain: (region: string) => string
  }
  readonly mesh: {
    readonly same: (servers: number, slowestMs: string) => string
    readonly differ: (server: string, other: string) => string
    readonly silent: (servers: string) => string
    /** Until the first of them has answered. */
    readonly asking: string
    readonly hint: string
    readonly status: Readonly<Record<'alive' | 'suspect' | 'dead' | 'left' | 'unknown', string>>
    readonly answered: string
  }
  readonly yes: string
  readonly no: string
  readonly more: string
}

const many = (count: number, one: string, others = `${one}s`) =>
  `${count.toLocaleString('en')} ${count === 1 ? one : others}`

export function duration(ms: number, milliseconds: string, seconds: string): string {
  return ms < 1_000 ? `${Math.round(ms)} ${milliseconds}` : `${(ms / 1_000).toFixed(1)} ${seconds}`
}

export const ENGLISH: Words = {
  locale: 'en',
  views: { now: 'Now', sessions: 'Sessions', regions: 'Regions', mesh: 'Mesh', lab: 'Lab' },
  link: {
    connecting: () => 'connecting',
    live: (server) => `live from ${server}`,
    lost: (server) => `no connection to ${server}`,
    refused: () => 'token needed',
  },
  lost: (seconds) => `This server does not answer. What you see is ${many(seconds, 'second')} old.`,
  others: 'Other servers:',
  token: {
    title: 'This cluster is protected.',
    hint: 'Paste the token that "gamemesh token NAME" prints. It stays in this tab.',
    use: 'Open the console',
  },
  now: {
    noPlayers: (servers) => `${many(servers, 'server')}, no players yet.`,
    hint: 'Let some players in, then kill a region and watch them play on.',
    mapHint:
      'Each dot is a player, in the colour of the region where it began. All servers run on this machine; the map is where they would be.',
    playing: (players, places) => `${many(players, 'player plays', 'players play')}: ${places}.`,
    inRegion: (players, region) => `${players} in ${region}`,
    down: (region) => `${region} is down.`,
    downEmpty: (region) => `${region} is down. It had no players.`,
    downAll: (region, players, to) =>
      players === 1
        ? `${region} is down. Its player plays on in ${to}.`
        : `${region} is down. All ${players} of its players play on in ${to}.`,
    downSome: (region, there, players, to, left) =>
      there === 0
        ? `${region} is down. Its ${players === 1 ? 'player is' : `${players} players are`} on the way.`
        : `${region} is down. ${there} of its ${players} players ${there === 1 ? 'plays' : 'play'} on in ${to}, ${left} ${left === 1 ? 'is' : 'are'} on the way.`,
    allUp: (sessions, regions) =>
      `${sessions === undefined ? '' : `${many(sessions, 'session')} in `}${many(regions, 'region')}.`,
    away: (regions, sessions) =>
      `${regions} ${regions.includes(',') ? 'do' : 'does'} not answer${sessions === undefined ? '' : `, with ${many(sessions, 'session')}`}.`,
    noRegions: 'No regional server has come yet.',
    letIn: (players) => `Let ${players} players in`,
    sendHome: 'Send them home',
    kill: (region) => `Kill ${region}`,
    start: (region) => `Start ${region} again`,
    stats: {
      lost: 'Sessions lost',
      unanswered: 'Scores without an answer',
      of: (answers) => `of ${answers}`,
      moved: 'Moved to another region',
      pause: 'Longest wait of a player',
      answer: 'Answer time, median',
      sessions: 'Active sessions',
      regions: 'Regions that answer',
      servers: 'Servers in the mesh',
    },
    happened: 'What happened',
    nothingHappened: 'Nothing yet.',
    byHand: 'By hand',
    inGame: 'In a game',
    longest: 'the longest',
    answers: 'How long players wait for an answer',
  },
  event(event) {
    switch (event.kind) {
      case 'away':
        return `${event.region} went away`
      case 'back':
        return `${event.region} serves again`
      case 'new':
        return `${event.region} has come`
      case 'drained':
        return `${event.region} is being drained`
      case 'released':
        return `${event.region} takes sessions again`
      case 'moved':
        return `${many(event.sessions, 'session')} moved from ${event.from} to ${event.to}`
      case 'came': {
        const places = Object.entries(event.players).map(([region, players]) => `${players} to ${region}`)
        return `Players came: ${places.join(', ')}`
      }
      case 'went':
        return `${many(event.players, 'player')} went home`
      case 'killed':
        return `${event.region} was killed with ${many(event.players, 'player')} in it`
      default:
        return `${event.players === 1 ? `The player of ${event.region} plays` : `All ${event.players} players of ${event.region} play`} on; the longest wait was ${duration(event.longestPauseMs, 'ms', 's')}`
    }
  },
  copy: 'Copy',
  copied: 'Copied',
  status: { up: 'up', draining: 'draining', away: 'away' },
  sessions: {
    find: 'Find',
    placeholder: 'user or session id',
    none: 'No such session.',
    first:
      'The newest active sessions of each region. Find a player by name to see where it is, and how it got there.',
    columns: ['user', 'region', 'started', 'state'],
    state: { active: 'active', exited: 'ended', expired: 'expired' },
    started: (region) => `started in ${region}`,
    moved: (from, to) => `moved from ${from} to ${to}`,
    over: { exited: 'ended', expired: 'expired' },
    moveTo: 'Move to',
    end: 'End',
    confirmEnd: (user) => `End the session of ${user}? The player is signed out.`,
  },
  regions: {
    columns: ['region', 'state', 'sessions', 'servers'],
    noLimit: 'no limit',
    where: (region, policy) => `The next player goes to ${region}, by the policy "${policy}".`,
    nowhere: 'No region would take the next player.',
    from: 'A player with',
    wants: 'who wants',
    any: 'any region',
    why: 'why',
    atMain: 'The main server tells where the next player goes, and drains regions:',
    drain: (region) => `Drain ${region}`,
    release: (region) => `Release ${region}`,
    confirmDrain: (region) =>
      `Drain ${region}? It takes no new players, and its sessions move to other regions.`,
  },
  mesh: {
    same: (servers, slowestMs) =>
      servers === 1
        ? 'Only this server is there.'
        : `All ${servers} servers agree on who is there. The slowest answered after ${slowestMs} ms.`,
    differ: (server, other) => `${server} sees ${other} differently than others do.`,
    silent: (servers) => `No answer from ${servers}.`,
    asking: 'Asking the servers what they see …',
    hint: 'Rows judge, columns are judged.',
    status: { alive: 'up', suspect: 'silent', dead: 'dead', left: 'left', unknown: '-' },
    answered: 'answered after',
  },
  yes: 'Yes',
  no: 'Cancel',
  more: 'API',
}
