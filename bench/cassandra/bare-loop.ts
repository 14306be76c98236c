// The bare driver loop, in a process of its own: what a start sends to Cassandra, sent by the driver and nothing else.
import cassandra from 'cassandra-driver'
import { randomUUID } from 'node:crypto'
import { silentLogger } from '../../src/base/logger-port.ts'
import { withDeadline } from '../../src/base/runtime-port.ts'
import { systemRuntime } from '../../src/platform/system-runtime.ts'
import { openCassandraSessionStore } from '../../src/backend/storage/cassandra/open-session-store.ts'
import type { GeneratorAnswer } from '../load/generator.ts'
import { Samples } from '../load/samples.ts'
import { summariseLatencies } from '../statistics.ts'
import { type PlayerKind, Players } from './players.ts'
import { previousStarts } from './previous-start.ts'
import {
  decisionOnly,
  describeStart,
  type RecordedStart,
  recordStart,
  replay,
  type StartFacts,
} from './recorded-start.ts'

export type BareOrder = OpenOrder | LoopOrder | { readonly kind: 'end-sessions' }

/** Comes first. */
export interface OpenOrder {
  readonly kind: 'open'
  readonly hosts: readonly string[]
  readonly keyspace: string
}

export interface LoopOrder {
  /** All statements of a start, only its conditional batch, or the start of the previous version. */
  readonly kind: 'start' | 'decision' | 'previous'
  /** In turn. Players return after `end-sessions`. */
  readonly players: readonly PlayerKind[]
  readonly inFlight: number
  readonly seconds?: number
  readonly starts?: number
}

/** The statements of each kind, for readers. */
export type OpenAnswer = Readonly<Record<LoopOrder['kind'], Readonly<Record<PlayerKind, string>>>>

type Recordings = Readonly<Record<PlayerKind, readonly RecordedStart[]>>

interface Opened {
  readonly client: cassandra.Client
  readonly players: Players
  readonly recordings: Readonly<Record<LoopOrder['kind'], Recordings>>
}

const REGION = 'bare'
const DEADLINE_MS = 30_000
/** The first starts also write what is written once in an hour, and look whether guesses are right. */
const PLAYERS_BEFORE_RECORDING = 100
/** Rows are spread over shards by their session's id: enough recordings to meet all of them. */
const RECORDINGS = 64
/** As many as the servers open. */
const CONNECTIONS = 2

const runtime = systemRuntime()
let opened: Opened | undefined

async function open({ hosts, keyspace }: OpenOrder): Promise<OpenAnswer> {
  const client = new cassandra.Client({
    contactPoints: [...hosts],
    policies: { loadBalancing: new cassandra.policies.loadBalancing.RoundRobinPolicy() },
    pooling: { coreConnectionsPerHost: { [cassandra.types.distance.local]: CONNECTIONS } },
    socketOptions: { readTimeout: DEADLINE_MS },
    encoding: { useBigIntAsLong: true },
  })
  await client.connect()
  const start = await record(hosts, keyspace)
  const decision = { new: start.new.map(decisionOnly), returning: start.returning.map(decisionOnly) }
  const previous = { new: previousStarts(keyspace), returning: previousStarts(keyspace, 'last session') }
  const recordings = { start, decision, previous }
  opened = { client, players: new Players(keyspace), recordings }
  return { start: describe(start), decision: describe(decision), previous: describe(previous) }
}

function describe(recordings: Recordings): Record<PlayerKind, string> {
  const first = (starts: readonly RecordedStart[]) => starts.slice(0, 1).flatMap(describeStart).join(' → ')
  return { new: first(recordings.new), returning: first(recordings.returning) }
}

async function record(contactPoints: readonly string[], keyspace: string): Promise<Recordings> {
  const levels = { consistency: 'QUORUM', serialConsistency: 'SERIAL' } as const
  const rules = { policy: 'resume', ttlMs: 0 } as const
  const options = { contactPoints, keyspace, rules, timeoutMs: DEADLINE_MS, ...levels }
  const store = await openCassandraSessionStore(options, runtime, { sessionExpired: () => {} }, silentLogger)
  const start = async ({ userId, sessionId, startedAtMs: nowMs }: StartFacts) => {
    const command = { userId, sessionId, region: REGION, nowMs, idFrom: 'here', mayRepeat: false } as const
    await withDeadline(runtime, DEADLINE_MS, (deadline) => store.start(command, deadline))
  }
  const recorded = { new: [] as RecordedStart[], returning: [] as RecordedStart[] }
  for (let count = 0; count < PLAYERS_BEFORE_RECORDING + RECORDINGS; count++) {
    const first = { userId: `recorded-${count}`, sessionId: randomUUID(), startedAtMs: Date.now() }
    const startNew = await recordStart(first, start)
    await withDeadline(runtime, DEADLINE_MS, (deadline) => store.exit(first.sessionId, Date.now(), deadline))
    const lastSessionId = first.sessionId
    const second = { ...first, sessionId: randomUUID(), startedAtMs: Date.now(), lastSessionId }
    const startAgain = await recordStart(second, start)
    if (count < PLAYERS_BEFORE_RECORDING) continue
    recorded.new.push(startNew)
    recorded.returning.push(startAgain)
  }
  await store.close()
  return recorded
}

async function loop(order: LoopOrder): Promise<GeneratorAnswer> {
  const { kind, inFlight, seconds = Infinity, starts = Infinity } = order
  const { client, recordings, players } = whatIsOpen()
  const before = process.cpuUsage()
  const latencies = new Samples()
  const beganMs = performance.now()
  const endsAtMs = beganMs + seconds * 1000
  let errors = 0
  let begun = 0
  const work = async () => {
    while (performance.now() < endsAtMs && begun < starts) {
      const turn = begun++
      const player = order.players[turn % order.players.length] ?? 'new'
      const facts = players.next(player)
      const recorded = recordings[kind][player]
      const recording = recorded[Math.floor(turn / order.players.length) % recorded.length]
      if (!facts || !recording) return
      const sentAtMs = performance.now()
      await replay(client, recording, facts).catch(() => void (errors += 1))
      latencies.add(performance.now() - sentAtMs)
    }
  }
  await Promise.all(Array.from({ length: inFlight }, work))
  const took = (performance.now() - beganMs) / 1000
  const { user, system } = process.cpuUsage(before)
  const answered = latencies.count
  const summary = summariseLatencies(latencies.all())
  return {
    result: { answered, errors, refused: 0, seconds: took, perSecond: answered / took, ...summary },
    cpuMicros: user + system,
  }
}

async function endSessions(): Promise<void> {
  const { client, players } = whatIsOpen()
  await players.endSessions(client)
}

function whatIsOpen(): Opened {
  if (!opened) throw new Error('the loop was not opened')
  return opened
}

function carryOut(order: BareOrder): Promise<OpenAnswer | GeneratorAnswer | void> {
  if (order.kind === 'open') return open(order)
  return order.kind === 'end-sessions' ? endSessions() : loop(order)
}

process.on('message', (order: BareOrder) => {
  void carryOut(order).then((answer) => process.send?.(answer ?? {}))
})
process.on('disconnect', () => process.exit())
