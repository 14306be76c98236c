import type { Json } from '../base/exact-json.ts'
import type { Runtime } from '../base/runtime-port.ts'
import type { GossipNode } from '../mesh/sdk/gossip-node.ts'
import type { MemberInfo, NodeEvent } from '../mesh/sdk/node-event.ts'
import type { Payload } from '../mesh/sdk/messages.ts'
import { roundSpan } from '../mesh/sdk/round-span.ts'
import type { MetricsSource } from '../platform/http/metrics-router.ts'

interface NodeControlDeps {
  readonly node: GossipNode
  readonly runtime: Runtime
  readonly metrics: MetricsSource
  readonly cluster: string
  readonly network: string
  readonly version: string
  /** Starts leaving the mesh. The process exits afterward. */
  readonly leave: () => void
}

/** Adapts a mesh node for the HTTP routes. Each method returns its result in the format of the HTTP response. */
export type NodeControl = ReturnType<typeof createNodeControl>

export interface KeyView {
  readonly key: string
  /** Omitted if the key was deleted. */
  readonly value?: unknown
  readonly type?: string
}

/** One line of the event stream. */
export type EventView = { readonly event: string } & Readonly<Record<string, unknown>>

interface QueryRequest {
  readonly name: string
  readonly payload: Json
  /** The names of the members to query. Defaults to all live members. */
  readonly to: readonly string[] | undefined
  readonly timeoutMs: number
}

export function createNodeControl(deps: NodeControlDeps) {
  const { node, runtime, metrics, cluster, network, version, leave } = deps
  const startedAtMs = runtime.monotonicNowMs()
  return {
    status() {
      const { alive, suspect: suspicious, dead, left } = node.stats().members
      return {
        name: node.name,
        address: node.address,
        cluster,
        network,
        generation: node.generation,
        version,
        uptime_seconds: Math.floor((runtime.monotonicNowMs() - startedAtMs) / 1000),
        members: { alive, suspicious, dead, left },
      }
    },
    members: () =>
      node
        .members()
        .map((member) => memberView(node, member))
        .toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    *keys(prefix: string): Iterable<KeyView> {
      for (const key of node.keys(prefix)) {
        const view = keyView(node, key)
        if (view) yield view
      }
    },
    get: (key: string) => keyView(node, key),
    set: (key: string, value: Json) => node.set(key, value),
    delete: (key: string) => node.delete(key),
    describe: (metadata: Readonly<Record<string, Json>>) => node.describe(metadata),
    broadcast: (name: string, payload: Json, ttl: number | undefined) =>
      node.broadcast(name, payload, ttl === undefined ? {} : { ttl }),
    async query({ name, payload, to, timeoutMs }: QueryRequest) {
      const query = node.query(name, payload, { timeoutMs, ...(to && { to }) })
      const { responses, silent } = await query.collect()
      return {
        responses: responses.map(({ payload: body, ...response }) => ({
          ...response,
          payload: decodePayload(body),
        })),
        silent,
      }
    },
    watch: (prefix: string, listener: (change: KeyView) => void) =>
      node.watch(prefix, ({ key, value, type }) =>
        listener({ key, ...(value !== undefined && { value }), ...(type !== undefined && { type }) }),
      ),
    onEvent: (listener: (event: EventView) => void, withRounds: boolean) =>
      node.onEvent((event) => {
        const view = eventView(event, withRounds, runtime)
        if (view) listener(view)
      }),
    stats(): Readonly<Record<string, unknown>> {
      const { members, ...stats } = node.stats()
      const { suspect: suspicious, ...counts } = members
      return { ...stats, members: { ...counts, suspicious } }
    },
    metrics,
    leave,
  }
}

const STATES = { alive: 'alive', suspect: 'suspicious', dead: 'dead', left: 'left' } as const

function memberView(
  node: GossipNode,
  { name, address, status, generation, incarnation, isSelf, metadata }: MemberInfo,
) {
  const isMeasured = !isSelf && (status === 'alive' || status === 'suspect')
  return {
    name,
    address,
    state: STATES[status],
    generation,
    incarnation,
    self: isSelf,
    /** The suspicion level from the phi accrual failure detector. */
    phi: isMeasured ? roundToThousandths(node.phi(name)) : null,
    rtt_ms: isMeasured ? roundToThousandths(node.roundTripMs(name)) : null,
    metadata,
  }
}

function keyView(node: GossipNode, key: string): KeyView | undefined {
  const value = node.get(key)
  return value === undefined ? undefined : { key, value }
}

function roundToThousandths(value: number | undefined): number | null {
  return value === undefined || !Number.isFinite(value) ? null : Math.round(value * 1000) / 1000
}

/** Decodes the payload as JSON if possible, then as UTF-8, and otherwise returns the raw bytes. */
function decodePayload({ bytes, json, text }: Payload): unknown {
  if (json !== undefined) return json
  return text.includes('\uFFFD') ? bytes : text
}

function eventView(event: NodeEvent, withRounds: boolean, runtime: Runtime): EventView | undefined {
  if ('member' in event) {
    const { name, address, status, generation, metadata } = event.member
    return { event: event.kind, name, address, state: STATES[status], generation, metadata }
  }
  switch (event.kind) {
    case 'delta':
      return undefined
    case 'round': {
      // A round is shown as a trace span, whose duration is the smoothed round-trip time.
      const round = { peer: event.peer, durationMs: event.roundTripMs, mismatch: event.mismatch }
      return withRounds ? { event: 'round', ...roundSpan(round, runtime) } : undefined
    }
    case 'change':
      return { event: 'change', key: event.key, ...(event.value !== undefined && { value: event.value }) }
    case 'broadcast':
      return { event: 'broadcast', from: event.from, name: event.name, payload: decodePayload(event.payload) }
    default: {
      const { kind, ...rest } = event
      return { event: kind, ...rest }
    }
  }
}
