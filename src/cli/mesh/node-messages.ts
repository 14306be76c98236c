import { errorMessage } from '../../base/errors.ts'
import { NodeClosedError } from '../../mesh/sdk/errors.ts'
import type { GossipNode } from '../../mesh/sdk/gossip-node.ts'
import type { NodeEvent } from '../../mesh/sdk/node-event.ts'
import { printable, printNotice } from '../terminal.ts'
import type { OpenedLayer } from './open-layer.ts'

// What `gamemesh node` writes while it runs.

export interface NodeOutput {
  /** Standard output: these lines and no others, so that programs can read them. */
  readonly line: (text: string) => void
  /** For people. */
  readonly note: (text: string) => void
}

/**
 * Reports members that join and leave. As in memberlist's event delegate, "left" stands for a member that has said so and
 * for a dead one; a note says which.
 */
export function reportMembers({ line, note }: NodeOutput): (event: NodeEvent) => void {
  const present = new Set<string>()
  const joined = (name: string) => {
    if (present.has(name)) return
    present.add(name)
    line(`Node joined: ${name}`)
  }
  const left = (name: string) => {
    if (present.delete(name)) line(`Node left: ${name}`)
  }
  return (event) => {
    if (!('member' in event) || event.member.isSelf) return
    const { name, address } = event.member
    switch (event.kind) {
      case 'join':
        return joined(name)
      case 'restart':
        left(name)
        return joined(name)
      case 'alive':
        note(present.has(name) ? `${name} (${address}) is alive after all` : `${name} (${address}) is back`)
        return joined(name)
      case 'update':
        if (present.has(name)) line(`Node updated: ${name}`)
        return
      case 'suspect':
        return note(`${name} (${address}) does not answer and is suspicious`)
      case 'leave':
        left(name)
        return note(`${name} (${address}) has left`)
      case 'dead':
        left(name)
        return note(`${name} (${address}) is dead: it has not answered in time`)
      case 'flapping':
        return note(`${name} (${address}) is suspicious again and again; it gets more time to answer`)
      case 'forget':
        return left(name)
    }
  }
}

/** A joining node reports after this time that no seed has answered. */
const SILENCE_REPORTED_AFTER_MS = 2_000
/** Shorter stalls are usual on a busy machine. */
const REPORTED_STALL_MS = 1_000
/** Refused links are reported once in this time for each reason, because any program that reaches the port can cause them. */
const FAULT_LOG_INTERVAL_MS = 60_000
const MAX_FAULT_REASONS = 64

/** Retries until a seed answers. If all seeds refuse, `onRejected` is called. */
export function joinRoutes(node: GossipNode, seeds: SeedFailures, onRejected: () => void): void {
  const { routes } = seeds
  if (routes.length === 0) return
  const timer = setTimeout(() => {
    printNotice(`no seed has answered yet (${seeds.text}); trying again and again, with growing pauses`)
  }, SILENCE_REPORTED_AFTER_MS)
  node
    .join(routes, { keepTrying: true })
    .then((contacted) => printNotice(`joined the mesh through ${contacted} of ${routes.length} routes`))
    .catch((error: unknown) => {
      if (error instanceof NodeClosedError) return
      // A seed may have put anything into its reason.
      printNotice(printable(errorMessage(error)))
      onRejected()
    })
    .finally(() => clearTimeout(timer))
}

/** Reports problems; `onEnd` is called when the node cannot go on. Returns a function that ends the reports. */
export function reportNodeProblems(node: GossipNode, onEnd: () => void): () => void {
  const reportedAtMs = new Map<string, number>()
  return node.onEvent((event) => {
    switch (event.kind) {
      case 'displaced':
        printNotice(`another node goes by the name "${node.name}" now: give each node a name of its own`)
        return onEnd()
      case 'closed':
        printNotice(`the node ${event.reason}`)
        return onEnd()
      case 'overload':
        return printNotice(
          event.begins
            ? `overload of ${event.what}: ${event.detail}`
            : `the overload of ${event.what} is over`,
        )
      case 'stalled':
        return event.ms < REPORTED_STALL_MS
          ? undefined
          : printNotice(`this process stood still for ${Math.round(event.ms)} ms`)
      case 'fault': {
        const { from, reason } = event
        const nowMs = performance.now()
        if (
          nowMs - (reportedAtMs.get(reason) ?? -Infinity) < FAULT_LOG_INTERVAL_MS ||
          reportedAtMs.size >= MAX_FAULT_REASONS
        )
          return
        reportedAtMs.set(reason, nowMs)
        return printNotice(`a link was refused: ${reason}${from === '' ? '' : ` (${from})`}`)
      }
      case 'reborn':
        return printNotice('this node has rejoined the mesh with a higher generation')
      default:
    }
  })
}

export function reloadOnHangup(reload: OpenedLayer['reload']): () => void {
  const listener = () => {
    if (!reload) return printNotice('SIGHUP: this node has no certificates to read again')
    reload()
      .then((done) =>
        printNotice(
          done.ok ? 'the TLS files were read again' : `the TLS files stay as they were: ${done.reason}`,
        ),
      )
      .catch((error: unknown) => printNotice(errorMessage(error)))
  }
  process.on('SIGHUP', listener)
  return () => void process.off('SIGHUP', listener)
}

/** Why seeds have not answered, as far as the transport knows. */
export class SeedFailures {
  readonly routes: readonly string[]
  readonly #reasons = new Map<string, string>()

  constructor(routes: readonly string[]) {
    this.routes = routes
  }

  add(address: string, reason: string): void {
    if (this.routes.includes(address)) this.#reasons.set(address, reason)
  }

  get text(): string {
    return this.routes.map((route) => `${route} ${this.#describe(route)}`).join(', ')
  }

  #describe(route: string): string {
    const reason = this.#reasons.get(route)
    if (reason === undefined) return 'is silent'
    return SEED_FAILURE_MESSAGES[reason] ?? `cannot be reached: ${reason}`
  }
}

const SEED_FAILURE_MESSAGES: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'does not listen',
  // A TLS server ends the connection without a reason when it refuses the certificate.
  closed_before_hello: 'hangs up: it may not take the certificate of this node, or want one, or a secret',
  hello_timeout: 'does not identify itself: it may be no node of a mesh',
  not_tls: 'does not speak TLS',
  // A server with a secret gives no other reason to a client of another cluster or with a certificate.
  tls_failed:
    'breaks off the handshake: it may be of another cluster, or want a secret instead of a certificate',
}
