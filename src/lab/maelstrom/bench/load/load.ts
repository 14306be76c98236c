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
  /** Positions in the sequence of all events. */
  readonly nextOrder: () => number
}

/** The generator, the clients and the checkers of one run. */
export interface Load {
  next(): Invocation
  openClient(connection: Connection): Client
  /** Without it there is no final phase. */
  readonly finalGenerator?: () => FinalGenerator
  /** The average interval of crashes of each client. */
  readonly crashEveryMs?: number
  check(history: History): Readonly<Record<string, Verdict>>
  /** Reads the state of one node as a text. At the end of a run all nodes must have the same. */
  readonly readState?: (connection: Connection, done: (state: string | undefined) => void) => void
  readonly createProbe?: () => Probe
  /** The items by which probes recognise the effect of an operation. */
  readonly getItems?: (invocation: Invocation) => readonly string[]
}

export interface Connection {
  readonly node: string
  readonly process: number
  readonly rpc: (request: Body, shape: ReplyShape, done: (reply: Reply) => void) => void
}

/** Performs one operation at a time. Its state is lost when the client crashes. */
export type Client = (invocation: Invocation, done: (completion: Completion) => void) => void

/** Generates the final operations of one client, after the network has healed. */
export interface FinalGenerator {
  /** Gets the completion of the previous operation. Returns undefined at the end. */
  next(
    last: Completion | undefined,
  ): { readonly invocation: Invocation; readonly delayMs: number } | undefined
}

/** Reports the items that have become visible at a node. It is called at short intervals, beside the load. */
export type Probe = (connection: Connection, report: (item: string) => void, done: () => void) => void

/** How the protocol maps failures of a workload to outcomes. */
export interface ErrorRules {
  /** Without it, the outcome is unknown after any failure. */
  readonly mapsErrors: boolean
  /** Operations that change nothing, so that they fail for certain. */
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
  /** The key of the reply that has the result. */
  readonly result?: string
}

/** Opens clients that send one request per operation. */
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

export function finalRead(): FinalGenerator {
  return {
    next: (last) => (last ? undefined : { invocation: { f: 'read', value: null }, delayMs: 0 }),
  }
}
