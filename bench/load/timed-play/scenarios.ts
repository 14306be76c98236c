// Scenarios that judge a fault by what the players of timed matches experience.
import { setTimeout as sleep } from 'node:timers/promises'
import { sumMetric } from '../../../test/support/load/server-cluster.ts'
import { percentile } from '../../statistics.ts'
import { measureStatements } from '../../../test/support/load/deployment.ts'
import {
  atLeast,
  atMost,
  type Check,
  type Outcome,
  regressionLimit,
  report,
  type Scenario,
} from '../scenario.ts'
import { type Arena, startArena, waitUntil } from './arena.ts'
import type { Duel } from './duel.ts'
import {
  type Experience,
  hasResumed,
  notificationDelaysMs,
  pendingMoveDelaysMs,
  summarize,
  timerDelayMs,
  waitsMs,
} from './experience.ts'
import { HostilePlayer } from './hostile-player.ts'
import { TURN_MS } from '../../../test/support/load/timed-rules.ts'

const MATCHES = 100
/** Additional matches, which show whether timers fire. */
const IDLE_MATCHES = 5
/** Long enough for every match to finish its first turn. */
const LEAD_IN_MS = 8_000
/** Covers the pause for a failed server and a whole turn after it. */
const AFTER_REGION_LOSS_SECONDS = 35
/**
 * Statements per second. The moves alone take 50.
 * It is fixed, so that a build that needs less does not get a smaller store.
 */
const STORE_CAPACITY = 107
const MAX_FAILOVER_WAIT_SECONDS = { killed: 15, frozen: 35 }
/** Covers the minute in which the old secret is accepted, and the time that the mesh needs to declare a server dead. */
const AFTER_RENEWAL_MS = 80_000
const OVERCHARGE = 'most time taken from a chess clock'

export function stalledPlay(seconds: number): Scenario {
  return outage(`The store stalls for ${seconds} s`, (arena) => arena.stallStore(seconds * 1_000))
}

export const flappingStore = outage('The store stalls four times for 6 s, 2 s apart', async (arena) => {
  for (const pauseMs of [0, 2_000, 2_000, 2_000]) {
    await sleep(pauseMs)
    await arena.stallStore(6_000)
  }
})

export const storeCut: Scenario = async (directory) => {
  await using arena = await startArena(directory)
  const [, url = ''] = arena.urls
  const countSockets = () => sumMetric({ url }, /live_feeds\b/)
  await startPlaying(arena)
  const socketsBefore = await countSockets()

  const startMs = performance.now()
  arena.euStoreLink.cut()
  await sleep(60_000)
  const remainingShare = (await countSockets()) / socketsBefore
  arena.euStoreLink.heal()
  const endMs = performance.now()

  const { checks, overchargeSeconds } = await measureRecovery(arena)
  const delaysMs = arena.duels.flatMap((duel) => notificationDelaysMs(duel, startMs, endMs))
  return titled('One server is cut off from the store for 60 s', [
    ...checks,
    report(OVERCHARGE, overchargeSeconds, ' s'),
    atLeast('players who left that server', 100 * (1 - remainingShare), 75, '%'),
    atMost('p90 delay until its players see their turn', percentile(delaysMs, 0.9) / 1_000, 1, ' s'),
  ])
}

/** The players save no scores, so the store's capacity is low and a server has little work that it can shed. */
export function regionLossInPlay(fault: 'killed' | 'frozen'): Scenario {
  return async (directory) => {
    await using arena = await startArena(directory)
    await arena.addDuels(MATCHES)
    await arena.addDuels(MATCHES / 2, { homes: ['eu', 'eu'] })
    await arena.addDuels(MATCHES / 2, { homes: ['us', 'us'] })
    const sessions = arena.duels.flatMap((duel) => duel.sessions)
    await sleep(LEAD_IN_MS)
    arena.proxy.capacity = STORE_CAPACITY
    const steady = await measureStatements(arena.proxy, LEAD_IN_MS / 1_000)

    const disconnected = new Set<string>()
    for (const session of sessions.filter(({ region }) => region === 'us'))
      session.on('connection', ({ status }) => status === 'live' || disconnected.add(session.userId))

    await arena.failFirstRegion(fault)
    await measureStatements(arena.proxy, AFTER_REGION_LOSS_SECONDS)
    const stuck = await findStuckDuels(arena.duels)
    const othersDisconnected = disconnected.size

    arena.proxy.capacity = Infinity
    const experience = summarize(await arena.finish())
    return titled(`A region is ${fault} under load during timed matches`, [
      report("share of the store's capacity in use before", (100 * steady) / STORE_CAPACITY, '%'),
      atMost(`players who lost a turn, of ${sessions.length}`, experience.playersWithLostTurn, 0),
      ...checkMoves(experience, MAX_FAILOVER_WAIT_SECONDS[fault]),
      atMost('matches that did not resume', stuck.length, 0),
      atMost('other players disconnected', othersDisconnected, 0),
      report(OVERCHARGE, experience.maxOverchargeMs / 1_000, ' s'),
    ])
  }
}

/** The store has spare capacity, so the wait shows how quickly clients and servers detect the fault. */
export const frozenServer: Scenario = async (directory) => {
  await using arena = await startArena(directory)
  const duels = await arena.addDuels(MATCHES)
  await sleep(LEAD_IN_MS)

  await arena.failFirstRegion('frozen')
  await sleep(TURN_MS)

  const stuck = await findStuckDuels(duels)
  const stallSeconds = duels.map((duel) => Math.max(...waitsMs(duel)) / 1_000)
  return titled('One server is frozen', [
    ...checkExperience(summarize(await arena.finish())),
    atMost('matches that did not resume', stuck.length, 0),
    report("median of each match's longest wait", percentile(stallSeconds, 0.5), ' s'),
    regressionLimit("p90 of each match's longest wait", percentile(stallSeconds, 0.9), 4.3, ' s'),
  ])
}

export const idlePlayers: Scenario = async (directory) => {
  await using arena = await startArena(directory)
  await arena.addDuels(MATCHES)
  await sleep(LEAD_IN_MS)

  const silent = await arena.addDuels(IDLE_MATCHES, { hasIdlePlayer: true })
  await sleep(TURN_MS + 1_000)

  const [attacked] = await arena.addDuels(1, { hasIdlePlayer: true })
  if (!attacked) throw new Error('the hostile player has no match')
  using hostile = new HostilePlayer(arena.urls, attacked)
  await waitUntil(() => Number.isFinite(timerDelayMs(attacked)))

  const experience = summarize(await arena.finish())
  return titled('No fault', [
    ...checkExperience(experience),
    report(OVERCHARGE, experience.maxOverchargeMs / 1_000, ' s'),
    atMost("delay of a silent player's timer", Math.max(...silent.map(timerDelayMs)) / 1_000, 1, ' s'),
    regressionLimit("delay of a hostile player's timer", timerDelayMs(attacked) / 1_000, 1.2, ' s'),
    atLeast('illegal moves that reached the rules', hostile.illegalMoves, 1),
  ])
}

export const secretRenewal: Scenario = async (directory) => {
  await using arena = await startArena(directory)
  const duels = await arena.addDuels(MATCHES)
  await sleep(LEAD_IN_MS)

  const disconnected = new Set<string>()
  for (const session of duels.flatMap(({ sessions }) => sessions))
    session.on('connection', ({ status }) => status === 'live' || disconnected.add(session.userId))

  const { status, stderr } = await arena.cluster.run(['secret', '--renew'])
  if (status !== 0) throw new Error(`the renewal failed: ${stderr}`)
  await sleep(AFTER_RENEWAL_MS)

  const countLogs = (message: string) =>
    arena.servers.filter((server) => server.log().includes(message)).length
  const relocations = await Promise.all(
    arena.servers.map((server) => sumMetric(server, /session_relocations_total/)),
  )
  const disconnectedCount = disconnected.size
  const experience = summarize(await arena.finish())
  return titled('The cluster secret is renewed', [
    ...checkExperience(experience),
    report(OVERCHARGE, experience.maxOverchargeMs / 1_000, ' s'),
    atLeast(
      'servers that switched to the new secret',
      countLogs('cluster secret renewed'),
      arena.servers.length,
    ),
    atMost('servers that declared a peer dead', countLogs('a server in the mesh stopped responding'), 0),
    atMost(
      'sessions relocated',
      relocations.reduce((sum, count) => sum + count),
      0,
    ),
    atMost('players disconnected', disconnectedCount, 0),
  ])
}

/** `causeFault` resolves at the recovery. */
function outage(title: string, causeFault: (arena: Arena) => Promise<void>): Scenario {
  return async (directory) => {
    await using arena = await startArena(directory)
    await startPlaying(arena)

    await causeFault(arena)

    const { checks, overchargeSeconds, pendingSeconds } = await measureRecovery(arena)
    return titled(title, [
      ...checks,
      atMost(OVERCHARGE, overchargeSeconds, 3, ' s'),
      report('pending moves land after the recovery within', pendingSeconds, ' s'),
    ])
  }
}

async function startPlaying(arena: Arena): Promise<void> {
  await arena.addDuels(MATCHES)
  await arena.addDuels(IDLE_MATCHES, { hasIdlePlayer: true })
  await sleep(LEAD_IN_MS)
}

/** Call this at the recovery. It lets every match resume, and then stops the players. */
async function measureRecovery({ duels, finish }: Arena) {
  const recoveredAtMs = performance.now()
  const stuck = await findStuckDuels(duels)
  const stuckTimers = stuck.filter(({ hasIdlePlayer }) => hasIdlePlayer).length

  const experience = summarize(await finish())
  return {
    checks: [
      ...checkExperience(experience),
      atMost('matches that did not resume', stuck.length - stuckTimers, 0),
      atMost(`timers that did not fire afterward, of ${IDLE_MATCHES}`, stuckTimers, 0),
    ],
    overchargeSeconds: experience.maxOverchargeMs / 1_000,
    pendingSeconds: Math.max(...duels.flatMap((duel) => pendingMoveDelaysMs(duel, recoveredAtMs))) / 1_000,
  }
}

/** Waits for every match to play another turn, and returns those that did not. */
async function findStuckDuels(duels: readonly Duel[]): Promise<Duel[]> {
  const startMs = performance.now()
  const findStuck = () => duels.filter((duel) => !hasResumed(duel, startMs))
  await waitUntil(() => findStuck().length === 0)
  return findStuck()
}

function checkExperience(experience: Experience): Check[] {
  return [
    atMost(`matches that lost a turn, of ${MATCHES}`, experience.matchesWithLostTurn, 0),
    ...checkMoves(experience),
  ]
}

function checkMoves(experience: Experience, maxWaitSeconds?: number): Check[] {
  const { errors, longestWaitMs, lostMoves, repeatedMoves, missingResults } = experience
  if (errors.length > 0) console.error(`  errors: ${[...new Set(errors)].join(', ')}`)
  return [
    report('errors shown', errors.length),
    maxWaitSeconds === undefined
      ? report('longest wait', longestWaitMs / 1_000, ' s')
      : atMost('longest wait', longestWaitMs / 1_000, maxWaitSeconds, ' s'),
    atMost('moves lost or applied twice', lostMoves + repeatedMoves, 0),
    atMost('results that the webhook did not receive', missingResults, 0),
  ]
}

function titled(title: string, checks: readonly Check[]): Outcome {
  return { checks: checks.map((check) => ({ ...check, name: `${title}: ${check.name}` })) }
}
