import { type RandomStream, between, integerBelow, seededStream } from '#src/base/rng.ts'
import { eventually } from '../eventually.ts'
import { readFinalState, retryAllCalls } from './final-state.ts'
import { checkHistory } from './checker.ts'
import { Client } from './client.ts'
import type { Violation } from './history.ts'
import { Players } from './players.ts'
import { SERVER_NAMES } from './server-names.ts'
import type { Harm, Servers, Victim } from './servers.ts'

/** The fraction of rounds that disrupt a second server while the first is still down. */
const SECOND_VICTIM_RATE = 0.3
const MAX_HARM_MS = 400
/** Leaves CPU time for the servers that are starting. */
const SERVER_START_PAUSE_MS = 20
/** Cassandra takes long to start, and the calls that fail meanwhile must be retried on every server. */
const STORE_START_PAUSE_MS = 1_000

export interface Campaign {
  readonly seed: number
  readonly rounds: number
  /** No round starts after this time. */
  readonly endsAtMs?: number
  readonly usersPerRound: number
  readonly servers: Servers
  /** The faults to inject. By default, servers are killed. */
  readonly harms?: readonly Harm[]
  /** The maximum duration of a fault. */
  readonly maxHarmMs?: number
  /** The storage nodes. One of them is also disrupted in the first round, and then in every other one. */
  readonly stores?: readonly Victim[]
  /** Called at the end of each round. */
  readonly onRound?: (round: RoundReport) => void
}

export interface RoundReport {
  readonly round: number
  readonly harmed: readonly string[]
  readonly starts: number
  readonly acknowledged: number
  /** The failure reason for each call that got no response. */
  readonly unanswered: readonly string[]
  /** The violations that no earlier round has reported. */
  readonly violations: readonly Violation[]
}

/**
 * Runs several rounds. Each round injects faults under load, recovers the servers, and checks every response so far.
 */
export async function runCampaign(campaign: Campaign): Promise<RoundReport[]> {
  const { seed, rounds, endsAtMs = Infinity, servers, usersPerRound, onRound } = campaign
  const random = seededStream(seed, 'kills')
  const client = new Client(servers.urlOf)
  const players = new Players(client, seededStream(seed, 'players'))
  const reported = new Set<string>()
  const reports: RoundReport[] = []
  for (let round = 1; round <= rounds && performance.now() < endsAtMs; round++) {
    players.join(usersPerRound)
    const firstCall = client.calls.length
    const victims = chooseVictims(campaign, round, random)
    await playAndHarm(client, players, victims, campaign, random)
    const played = client.calls.slice(firstCall)
    await retryAllCalls(client, played)
    const calls = client.calls.slice(firstCall)
    const found = await readFinalState(client, players.users, calls)
    const violations = checkHistory(client.calls, found).filter(({ what, userId }) => {
      const isNew = !reported.has(`${userId} ${what}`)
      reported.add(`${userId} ${what}`)
      return isNew
    })
    const unanswered = calls.flatMap(({ outcome }) => (outcome.kind === 'unanswered' ? [outcome.reason] : []))
    const report = {
      round,
      harmed: victims.map(({ name }) => name),
      starts: calls.filter(({ kind, outcome }) => kind === 'start' && outcome.kind === 'answered').length,
      acknowledged: calls.length - unanswered.length,
      unanswered,
      violations,
    }
    reports.push(report)
    onRound?.(report)
  }
  return reports
}

function chooseVictims(campaign: Campaign, round: number, random: RandomStream): Victim[] {
  const { servers, harms = ['kill'], stores = [] } = campaign
  const first = integerBelow(random, SERVER_NAMES.length)
  const second = (first + 1 + integerBelow(random, SERVER_NAMES.length - 1)) % SERVER_NAMES.length
  const chosen = random.next() < SECOND_VICTIM_RATE ? [first, second] : [first]
  const victims = SERVER_NAMES.filter((_, index) => chosen.includes(index)).map((name) =>
    servers.victim(name, pickRandom(random, harms) ?? 'kill'),
  )
  const store = round % 2 === 1 ? pickRandom(random, stores) : undefined
  if (store) victims.splice(integerBelow(random, victims.length + 1), 0, store)
  return victims
}

function pickRandom<T>(random: RandomStream, choices: readonly T[]): T | undefined {
  return choices.length > 1 ? choices[integerBelow(random, choices.length)] : choices[0]
}

async function playAndHarm(
  client: Client,
  players: Players,
  victims: readonly Victim[],
  { servers, usersPerRound, maxHarmMs = MAX_HARM_MS }: Campaign,
  random: RandomStream,
): Promise<void> {
  const over = new AbortController()
  const firstCall = client.calls.length
  const playing = players.play(over.signal)
  try {
    // A count, so that a slow machine also has acknowledged calls to lose.
    await eventually(
      'the players are playing',
      () =>
        client.calls.slice(firstCall).filter(({ outcome }) => outcome.kind === 'answered').length >
        usersPerRound,
    )
    for (const victim of victims) {
      await pause(between(random, 50, 400))
      await victim.harm()
    }
    await pause(between(random, 50, maxHarmMs))
    players.pauseMs = STORE_START_PAUSE_MS
    for (const victim of victims) await victim.recover()
    // Restart killed servers last, because a starting server waits until it can reach its store and the other servers.
    players.pauseMs = SERVER_START_PAUSE_MS
    await servers.recover(SERVER_NAMES)
    players.pauseMs = 0
    await pause(between(random, 100, 300))
  } finally {
    over.abort()
    await playing
  }
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms))
}
