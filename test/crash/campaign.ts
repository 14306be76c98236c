import { type RandomStream, between, integerBelow, seededStream } from '../../src/base/rng.ts'
import { readFinalState, retryAllCalls } from './final-state.ts'
import { checkHistory } from './checker.ts'
import { Client } from './client.ts'
import type { Violation } from './history.ts'
import { Players } from './players.ts'
import { SERVER_NAMES } from './server-names.ts'
import type { Harm, Servers, Victim } from './servers.ts'

/** Part of the rounds harm two servers, the second while the first is down. */
const SECOND_VICTIM_RATE = 0.3
const MAX_HARM_MS = 400

export interface Campaign {
  readonly seed: number
  readonly rounds: number
  /** No round begins after this time. */
  readonly endsAtMs?: number
  readonly usersPerRound: number
  readonly servers: Servers
  /** What happens to servers; by default they are killed. */
  readonly harms?: readonly Harm[]
  /** How long it lasts at most. */
  readonly maxHarmMs?: number
  /** One of them is harmed too in every other round: what keeps the sessions. */
  readonly stores?: readonly Victim[]
  /** Told at the end of each round. */
  readonly onRound?: (round: RoundReport) => void
}

export interface RoundReport {
  readonly round: number
  readonly harmed: readonly string[]
  readonly starts: number
  readonly acknowledged: number
  /** Why calls got no answer, once for each. */
  readonly unanswered: readonly string[]
  /** Those that no earlier round has told. */
  readonly violations: readonly Violation[]
}

/** Plays, harms servers in mid-play, heals them and judges everything that was ever answered; round after round. */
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
    await playAndHarm(players, victims, campaign, random)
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
  const store = round % 2 === 0 ? pickRandom(random, stores) : undefined
  if (store) victims.splice(integerBelow(random, victims.length + 1), 0, store)
  return victims
}

function pickRandom<T>(random: RandomStream, choices: readonly T[]): T | undefined {
  return choices.length > 1 ? choices[integerBelow(random, choices.length)] : choices[0]
}

async function playAndHarm(
  players: Players,
  victims: readonly Victim[],
  { servers, maxHarmMs = MAX_HARM_MS }: Campaign,
  random: RandomStream,
): Promise<void> {
  const over = new AbortController()
  const playing = players.play(over.signal)
  try {
    for (const victim of victims) {
      await pause(between(random, 300, 900))
      await victim.harm()
    }
    await pause(between(random, 50, maxHarmMs))
    for (const victim of victims) await victim.recover()
    // Only now, because a server that starts waits for its store, and until it can see the others.
    players.areSlow = true
    await servers.recover(SERVER_NAMES)
    players.areSlow = false
    await pause(between(random, 100, 300))
  } finally {
    over.abort()
    await playing
  }
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms))
}
