// Scenarios in which a fault hits a cluster under load.
import { setTimeout as sleep } from 'node:timers/promises'
import { DUEL_QUEUES, writeQueueFile } from '../../test/support/queues.ts'
import { REALISTIC_ROUND_TRIPS } from '../../test/support/sites/network.ts'
import { Rig } from '../../test/support/sites/rig.ts'
import { recoveryTimes, runOutage } from '../../test/support/sites/scenarios/outage.ts'
import { createApi } from '../../test/support/sites/api.ts'
import { median, percentile } from '../statistics.ts'
import {
  type Deployment,
  LEAD_IN_MS,
  limitCapacity,
  measureStatements,
  measureSteadyLoad,
  POLL_CYCLE_SECONDS,
  startDeployment,
} from '../../test/support/load/deployment.ts'
import { type Player, type Population, SCORE_INTERVAL_MS } from '../../test/support/load/population.ts'
import { countPerSecond, recoverySeconds } from './recovery.ts'
import {
  atLeast,
  atMost,
  type Check,
  regressionLimit,
  report,
  type Scenario,
  type Timeline,
} from './scenario.ts'

export const TYPICAL_PLAYERS = { size: 400, inMatches: 0.1 }
/** Long enough to see that a recovery within the target lasts. */
const AFTER_FAULT_MS = 30_000
const AFTER_REGION_LOSS_MS = 55_000

export const stall: Scenario = async (directory) => {
  await using deployment = await startDeployment(directory, TYPICAL_PLAYERS)
  const { proxy, population } = deployment
  const capacity = await limitCapacity(deployment, await measureSteadyLoad(deployment), 0.4)
  const startMs = performance.now()
  proxy.capacity = 0
  await sleep(15_000)
  proxy.capacity = capacity
  const endMs = performance.now()
  await sleep(AFTER_FAULT_MS)
  const title = 'The store stalls for 15 s at 40% load'
  const recovery = recoverySeconds(population.scores, endMs, performance.now())
  return {
    timeline: createTimeline(title, population, startMs, endMs),
    checks: [atMost(`${title}: recovery`, recovery, 15, ' s'), await checkLosses(title, deployment)],
  }
}

export const surge: Scenario = async (directory) => {
  await using deployment = await startDeployment(directory, TYPICAL_PLAYERS)
  const { proxy, population } = deployment
  const steady = await measureSteadyLoad(deployment)
  // Measure what scores cost, so that cheaper scores do not make the surge smaller.
  population.scorePacer.speed = 4
  const statementsPerSpeed = ((await measureStatements(proxy, POLL_CYCLE_SECONDS)) - steady) / 3
  population.scorePacer.speed = 1
  const capacity = await limitCapacity(deployment, steady, 0.4)
  const startMs = performance.now()
  const socketsBefore = population.socketsOpened
  population.scorePacer.speed = 1 + (2 * capacity - steady) / statementsPerSpeed
  await sleep(30_000)
  population.scorePacer.speed = 1
  const endMs = performance.now()
  await sleep(AFTER_FAULT_MS)
  const title = 'Twice the capacity for 30 s'
  const sent = population.scores.filter(({ sentAtMs }) => sentAtMs >= startMs && sentAtMs < endMs)
  const acknowledged = sent.filter(({ savedAtMs }) => savedAtMs < endMs).length / sent.length
  const newSockets = (population.socketsOpened - socketsBefore) / population.players.length
  return {
    timeline: createTimeline(title, population, startMs, endMs),
    checks: [
      atLeast(`${title}: scores acknowledged during the surge`, 100 * acknowledged, 70, '%'),
      atMost(`${title}: new sockets per player`, newSockets, 1),
      atMost(`${title}: recovery`, recoverySeconds(population.scores, endMs, performance.now()), 15, ' s'),
      await checkLosses(title, deployment),
    ],
  }
}

export function regionLoss(fault: 'killed' | 'frozen', load: number): Scenario {
  return async (directory) => {
    await using deployment = await startDeployment(directory, TYPICAL_PLAYERS)
    const { population, eu } = deployment
    await limitCapacity(deployment, await measureSteadyLoad(deployment), load)
    const startMs = performance.now()
    if (fault === 'killed') await eu.kill()
    else eu.freeze()
    await sleep(AFTER_REGION_LOSS_MS)
    const title = `A region is ${fault} at ${100 * load}% load`
    const { eu: stranded = [], us: others = [] } = Object.groupBy(population.players, ({ home }) => home)
    const seconds = (share: number, atMs: (player: Player) => number | undefined) =>
      (percentile(
        stranded.map((player) => atMs(player) ?? Infinity),
        share,
      ) -
        startMs) /
      1_000
    const firstSaveMs = (player: Player) => population.firstSaveMs(player, startMs)
    const relocatedMs = (player: Player) => player.relocatedAtMs
    const disconnected = others.filter(({ disconnects }) => disconnects > 0).length
    return {
      timeline: createTimeline(title, population, startMs, startMs),
      checks: [
        report(`${title}: half of its players have relocated`, seconds(0.5, relocatedMs), ' s'),
        report(`${title}: 99% have relocated`, seconds(0.99, relocatedMs), ' s'),
        atMost(`${title}: 99% have saved a new score`, seconds(0.99, firstSaveMs), 45, ' s'),
        atMost(`${title}: other players disconnected`, disconnected, 0),
        await checkLosses(title, deployment),
      ],
    }
  }
}

export const siteLoss: Scenario = async () => {
  await using stack = new AsyncDisposableStack()
  const rig = stack.adopt(await Rig.start(), (started) => started.stop())
  await rig.startServers({ MATCH_QUEUES: writeQueueFile(rig.folder, DUEL_QUEUES) })
  rig.network.roundTrips = REALISTIC_ROUND_TRIPS
  const outage = await runOutage(rig, { fault: 'cutOff', lost: 'eu', nearest: 'us' })
  const seconds = recoveryTimes(outage, 'eu').map((ms) => ms / 1_000)
  const title = "The main server's site is cut off"
  return {
    checks: [
      regressionLimit(`${title}: its median player saves a score again`, median(seconds), 15, ' s'),
      regressionLimit(`${title}: its slowest player does`, Math.max(...seconds), 15, ' s'),
    ],
  }
}

export const longStall: Scenario = async (directory) => {
  const ttlSeconds = 30
  await using deployment = await startDeployment(directory, { size: 100 }, ttlSeconds)
  const { proxy, population, main } = deployment
  // The sessions must be old enough to depend on their keep-alives.
  await sleep(ttlSeconds * 1_000)
  const api = createApi(main.url)
  const abandoned = await Promise.all(Array.from({ length: 20 }, (_, index) => api.start(`left-${index}`)))
  const startMs = performance.now()
  proxy.capacity = 0
  await sleep(60_000)
  proxy.capacity = Infinity
  const endMs = performance.now()
  // Expiry resumes one TTL after the stall.
  await sleep(ttlSeconds * 1_000 + 2 * SCORE_INTERVAL_MS)
  const countWithStatus = async (ids: readonly string[], status: string) => {
    const responses = await Promise.all(ids.map((id) => api.lookup(id)))
    return responses.filter(({ body }) => body.status === status).length
  }
  const connectedIds = population.players.map(({ session }) => session.id)
  const abandonedIds = abandoned.map(({ body }) => body.session_id ?? '')
  const lost = connectedIds.length - (await countWithStatus(connectedIds, 'active'))
  const kept = abandonedIds.length - (await countWithStatus(abandonedIds, 'expired'))
  const title = 'The store stalls for 60 s with a 30 s TTL'
  return {
    timeline: createTimeline(title, population, startMs, endMs),
    checks: [
      atMost(`${title}: connected players who expired, of 100`, lost, 0),
      atMost(`${title}: abandoned sessions that did not expire, of 20`, kept, 0),
      await checkLosses(title, deployment),
    ],
  }
}

async function checkLosses(title: string, { proxy, population }: Deployment): Promise<Check> {
  population.stop()
  proxy.capacity = Infinity
  return atMost(`${title}: acknowledged writes lost`, await population.countLosses(), 0)
}

function createTimeline(title: string, { scores }: Population, startMs: number, endMs: number): Timeline {
  const fromMs = startMs - LEAD_IN_MS
  const count = (key: 'sentAtMs' | 'savedAtMs') =>
    countPerSecond(
      scores.map((score) => score[key]),
      fromMs,
      performance.now(),
    )
  const fault = [LEAD_IN_MS / 1_000, (endMs - fromMs) / 1_000] as const
  return { title, sent: count('sentAtMs'), saved: count('savedAtMs'), fault }
}
