import type { RandomStream } from '../../../../base/rng.ts'
import { errorName, isDefinite } from '../../protocol/errors.ts'
import type { Body } from '../../protocol/messages.ts'
import type { Verdict } from '../checkers/verdict.ts'
import type { Completion, History, Invocation } from '../history.ts'
import type { FailedReply, Reply, ReplyShape } from '../replies.ts'
import type { RunOptions } from '../run/run-options.ts'

export interface LoadKind {
  readonly name: string
  readonly needsTopology?: true
  readonly create: (context: LoadContext) => Load
}

export interface LoadContext {
  readonly options: RunOptions
  readonly random: RandomStream
  readonly nowMs: () => number
  /** Returns the next position in the total order of events. */
  readonly nextOrder: () => number
}

/** The operation generator, clients and checkers for one run. */
export interface Load {
  next(): Invocation
  openClient(connection: Connection): Client
  /** If this is omitted, the run has no final phase. */
  readonly finalGenerator?: () => FinalGenerator
  /** The average time between simulated crashes of each client. */
  readonly crashEveryMs?: number
  check(history: History): Readonly<Record<string, Verdict>>
  /** Reads one node's state as a string. All nodes must return the same string at the end of a run. */
  readonly readState?: (connection: Connection, done: (state: string | undefined) => void) => void
  readonly createProbe?: () => Probe
  /** Returns the items that an operation writes. A probe reports each item when it becomes visible. */
  readonly getItems?: (invocation: Invocation) => readonly string[]
}

export interface Connection {
  readonly node: string
  readonly process: number
  readonly rpc: (request: Body, shape: ReplyShape, done: (reply: Reply) => void) => void
}

/** Performs one operation at a time. A client loses its state when it crashes. */
export type Client = (invocation: Invocation, done: (completion: Completion) => void) => void

/**
 * Generates one client's final operations, which run after the network has healed. Each `yield` evaluates to the
 * operation's completion.
 */
export type FinalGenerator = Generator<Invocation & { readonly delayMs?: number }, void, Completion>

/** Reports the items that have become visible on a node. Probes run at short intervals alongside the load. */
export type Probe = (connection: Connection, report: (item: string) => void, done: () => void) => void

/** Describes how a workload maps failed requests to outcomes. */
export interface ErrorRules {
  /** If false, every failure has an unknown outcome. */
  readonly mapsErrors: boolean
  /**
   * The operations that have no side effects. For these operations, an error or a timeout counts as a definite failure.
   */
  readonly idempotent?: readonly string[]
}

const CAUSES = { timeout: 'timeout', malformed: 'malformed reply' } as const

export function failedCompletion(
  reply: FailedReply,
  f: string,
  { mapsErrors, idempotent = [] }: ErrorRules,
): Completion {
  const isCertain =
    reply.kind === 'error'
      ? isDefinite(reply.code) || idempotent.includes(f)
      : reply.kind === 'timeout' && idempotent.includes(f)
  const error = reply.kind === 'error' ? `${reply.code} ${errorName(reply.code)}` : CAUSES[reply.kind]
  return { outcome: mapsErrors && isCertain ? 'fail' : 'info', error }
}

interface SingleRequest {
  readonly request: Body
  readonly shape: ReplyShape
  /** The reply field that contains the result. */
  readonly result?: string
}

/** Creates clients that send one request per operation. */
export function singleRequests(
  rules: ErrorRules,
  requestFor: (invocation: Invocation) => SingleRequest,
): Load['openClient'] {
  return (connection) => (invocation, done) => {
    const { request, shape, result } = requestFor(invocation)
    connection.rpc(request, shape, (reply) => {
      if (reply.kind !== 'ok') done(failedCompletion(reply, invocation.f, rules))
      else done({ outcome: 'ok', result: result === undefined ? null : reply.body[result] })
    })
  }
}

export function* finalRead(): FinalGenerator {
  yield { f: 'read', value: null }
}
