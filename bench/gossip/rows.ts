import { presetConfig } from '../../src/mesh/engine/config.ts'
import { summarizeSpread } from '../../src/lab/simulator/cluster/run/watches.ts'
import type { LinkQuality } from '../../src/lab/simulator/world/links.ts'
import { measureKeyThroughput } from './key-costs.ts'
import { deathTime, falseDeaths, healthyDeclaredDead, joinTime, type Stalls } from './measures/membership.ts'
import { broadcastReach, bulkTime, idleTraffic, updateTime } from './measures/spreading.ts'
import { measureTcp } from './tcp.ts'

export interface ResultRow {
  readonly metric: string
  readonly target: string
  readonly measured: string
  /** Undefined if the row has no target. */
  readonly met?: boolean
}

export interface Scale {
  readonly seeds: number
  readonly joinSeeds: number
  readonly updates: number
  readonly deaths: number
  readonly broadcasts: number
  /** The duration of the run that checks for false deaths. */
  readonly quietSeconds: number
}

export const FULL: Scale = {
  seeds: 10,
  joinSeeds: 100,
  updates: 100,
  deaths: 20,
  broadcasts: 10_000,
  quietSeconds: 3600,
}
export const QUICK: Scale = {
  seeds: 2,
  joinSeeds: 10,
  updates: 20,
  deaths: 4,
  broadcasts: 500,
  quietSeconds: 120,
}

const SEED = 1
const LOCAL = presetConfig('local')
const KEYS = 10_000

function links(fastestMs: number, slowestMs: number, lossShare = 0): LinkQuality {
  return { fastestMs, slowestMs, lossShare, heldUpShare: 0, heldUpMs: 0 }
}

const SLOW = links(20, 80)
const FAR_AND_LOSSY = links(200, 200, 0.05)
const LOSSY = links(0, 0, 0.1)

const ms = (value: number) => `${Math.round(value)} ms`
const seconds = (value: number) => `${(value / 1000).toFixed(2)} s`

function update(nodes: number, scale: Scale): ResultRow {
  const { ms: time, framesPerNode } = updateTime({ config: LOCAL, nodes }, SEED, scale.updates)
  return {
    metric: `time for one key to reach all nodes, N = ${nodes}`,
    target: 'p50 <= 100 ms, max <= 200 ms, <= 5 frames per node',
    measured: `${ms(time.p50)}, ${ms(time.max)}, ${framesPerNode.toFixed(2)} frames`,
    met: time.p50 <= 100 && time.max <= 200 && framesPerNode <= 5,
  }
}

function slowUpdate(nodes: number, scale: Scale): ResultRow {
  const { ms: time, framesPerNode } = updateTime({ config: LOCAL, nodes, links: SLOW }, SEED, scale.updates)
  return {
    metric: `time for one key to reach all nodes with 20-80 ms one-way latency, N = ${nodes}`,
    target: 'p50 <= 350 ms, max <= 600 ms',
    measured: `${ms(time.p50)}, ${ms(time.max)}, ${framesPerNode.toFixed(2)} frames`,
    met: time.p50 <= 350 && time.max <= 600,
  }
}

function bulk(nodes: number, targetSeconds: number, targetMegabytes: number): ResultRow {
  const { ms: time, megabytes } = bulkTime({ config: LOCAL, nodes }, SEED, KEYS)
  return {
    metric: `time for 10,000 keys of 32 B to reach all nodes, N = ${nodes}`,
    target: `<= ${targetSeconds} s, <= ${targetMegabytes} MB`,
    measured: `${seconds(time)}, ${megabytes.toFixed(1)} MB`,
    met: time <= targetSeconds * 1000 && megabytes <= targetMegabytes,
  }
}

function idle(nodes: number, preset: 'local' | 'lan', limit: number): ResultRow {
  const config = presetConfig(preset)
  const { bytesPerSecondAndNode, withTcpIp } = idleTraffic(
    { config, nodes },
    SEED,
    preset === 'lan' ? 120 : 30,
  )
  return {
    metric: `idle traffic, ${preset} preset, N = ${nodes}`,
    target: `<= ${limit} B/s per node`,
    measured: `${Math.round(bytesPerSecondAndNode)} B/s (${Math.round(withTcpIp)} with a TCP/IP header for each frame)`,
    met: bytesPerSecondAndNode <= limit,
  }
}

function death(nodes: number, scale: Scale): ResultRow {
  const { p50, max } = deathTime({ config: LOCAL, nodes }, SEED, scale.deaths)
  return {
    metric: `time for all nodes to detect a failure, N = ${nodes}`,
    target: 'p50 <= 0.6 s, max <= 1.2 s',
    measured: `${seconds(p50)}, ${seconds(max)}`,
    met: p50 <= 600 && max <= 1200,
  }
}

function farDeath(nodes: number, scale: Scale): ResultRow {
  const { p50, max } = deathTime({ config: LOCAL, nodes, links: FAR_AND_LOSSY }, SEED, scale.deaths)
  return {
    metric: `time for all nodes to detect a failure with 200 ms one-way latency and 5% loss, N = ${nodes}`,
    target: 'p50 <= 3.5 s',
    measured: `${seconds(p50)} (max ${seconds(max)})`,
    met: p50 <= 3500,
  }
}

function lanDeath(nodes: number, scale: Scale): ResultRow {
  const { p50, max } = deathTime({ config: presetConfig('lan'), nodes }, SEED, scale.deaths)
  return {
    metric: `time for all nodes to detect a failure, lan preset, N = ${nodes}`,
    target: '<= 5 s',
    measured: `p50 ${seconds(p50)}, max ${seconds(max)}`,
    met: max <= 5000,
  }
}

function quiet(nodes: number, scale: Scale, seed: number): ResultRow {
  const deaths = falseDeaths({ config: LOCAL, nodes, links: FAR_AND_LOSSY }, seed, scale.quietSeconds)
  return {
    metric: `false deaths in ${scale.quietSeconds} s with 200 ms latency and 5% loss, N = ${nodes}, seed ${seed}`,
    target: '0',
    measured: String(deaths),
    met: deaths === 0,
  }
}

const STALLS: Omit<Stalls, 'kind'> = { members: 3, stalledMs: 8000, openMs: 500, totalMs: 240_000 }

function lifeguard(kind: Stalls['kind'], scale: Scale): ResultRow {
  const count = (on: boolean) => {
    const config = presetConfig('local', { lifeguard: on })
    let deaths = 0
    for (let seed = 1; seed <= scale.seeds; seed++)
      deaths += healthyDeclaredDead({ config, nodes: 16 }, seed, { ...STALLS, kind })
    return deaths
  }
  const [on, off] = [count(true), count(false)]
  return {
    metric: `false deaths in 4 min while 3 of 16 members are ${kind} for 8 s of every 8.5 s, ${scale.seeds} seeds`,
    target: 'at least 12 times fewer with Lifeguard',
    measured: `${on} with Lifeguard, ${off} without`,
    met: on * 12 <= off,
  }
}

function lifeguardDelay(scale: Scale): ResultRow {
  const time = (on: boolean) =>
    deathTime({ config: presetConfig('local', { lifeguard: on }), nodes: 16 }, SEED, scale.deaths).p50
  const [on, off] = [time(true), time(false)]
  return {
    metric: 'time to detect a real failure with and without Lifeguard, N = 16',
    target: 'at most 1.5 times slower with Lifeguard',
    measured: `${ms(on)} with Lifeguard, ${ms(off)} without`,
    met: on <= 1.5 * off,
  }
}

function broadcast(scale: Scale): ResultRow {
  const {
    ms: time,
    missed,
    duplicates,
    framesPerNode,
  } = broadcastReach({ config: LOCAL, nodes: 64, links: LOSSY }, SEED, scale.broadcasts)
  return {
    metric: `${scale.broadcasts} broadcasts with 10% loss, N = 64`,
    target: 'all delivered within 2 s, <= 8 frames per node',
    measured: `p50 ${ms(time.p50)}, max ${ms(time.max)}, ${missed} missed, ${duplicates} duplicates, ${framesPerNode.toFixed(2)} frames`,
    met: time.max <= 2000 && missed === 0 && duplicates === 0 && framesPerNode <= 8,
  }
}

function join(scale: Scale): ResultRow {
  const times = Array.from({ length: scale.joinSeeds }, (_, index) =>
    joinTime({ config: LOCAL, nodes: 64 }, index + 1),
  )
  const { p50, max } = summarizeSpread(times)
  return {
    metric: `64 nodes join simultaneously through one seed node, ${scale.joinSeeds} runs`,
    target: 'all member lists complete within 1 s',
    measured: `p50 ${ms(p50)}, max ${ms(max)}`,
    met: max <= 1000,
  }
}

function keys(): ResultRow {
  const small = measureKeyThroughput(10_000)
  const large = measureKeyThroughput(100_000)
  const ratio = small / large
  return {
    metric: 'CPU time to replicate a key (select, encode, decode and apply), 100,000 keys vs. 10,000',
    target: 'at most 2 times',
    measured: `${ratio.toFixed(2)} times, ${Math.round(large / 1000)},000 keys per second`,
    met: ratio <= 2,
  }
}

/** Real processes may be this many times slower than the targets for virtual time. */
const MAX_TCP_SLOWDOWN = 1.5

async function tcp(): Promise<ResultRow> {
  const { update: key, death: end } = await measureTcp()
  return {
    metric: '16 processes on loopback: time to replicate one key; time to detect a failure',
    target: 'p50 <= 150 ms, max <= 300 ms; p50 <= 0.9 s, max <= 1.8 s',
    measured: `${key.p50.toFixed(1)} ms, ${key.max.toFixed(1)} ms; ${seconds(end.p50)}, ${seconds(end.max)}`,
    met:
      key.p50 <= 100 * MAX_TCP_SLOWDOWN &&
      key.max <= 200 * MAX_TCP_SLOWDOWN &&
      end.p50 <= 600 * MAX_TCP_SLOWDOWN &&
      end.max <= 1200 * MAX_TCP_SLOWDOWN,
  }
}

/** Returns the jobs, which are independent of each other. */
export function jobs(
  scale: Scale,
): ReadonlyArray<readonly [name: string, run: () => ResultRow | Promise<ResultRow>]> {
  const seeds = Array.from({ length: scale.seeds }, (_, index) => index + 1)
  return [
    ...[16, 32, 64].map((nodes) => [`update-${nodes}`, () => update(nodes, scale)] as const),
    ...[16, 32, 64].map((nodes) => [`slow-update-${nodes}`, () => slowUpdate(nodes, scale)] as const),
    ['bulk-16', () => bulk(16, 0.9, 10)],
    ['bulk-32', () => bulk(32, 1, 20)],
    ['bulk-64', () => bulk(64, 1.1, 38)],
    ['idle-16', () => idle(16, 'local', 2000)],
    ['idle-64', () => idle(64, 'local', 2000)],
    ['idle-512', () => idle(512, 'local', 2000)],
    ['idle-lan-64', () => idle(64, 'lan', 260)],
    ...[16, 32, 64].map((nodes) => [`death-${nodes}`, () => death(nodes, scale)] as const),
    ...[16, 64].map((nodes) => [`far-death-${nodes}`, () => farDeath(nodes, scale)] as const),
    ['lan-death-64', () => lanDeath(64, scale)],
    ['lifeguard-mute', () => lifeguard('mute', scale)],
    ['lifeguard-delay', () => lifeguardDelay(scale)],
    ['broadcast', () => broadcast(scale)],
    ['join', () => join(scale)],
    ['keys', keys],
    ['tcp', tcp],
    ...seeds.map((seed) => [`quiet-16-${seed}`, () => quiet(16, scale, seed)] as const),
    ...seeds.map((seed) => [`quiet-64-${seed}`, () => quiet(64, scale, seed)] as const),
  ]
}
