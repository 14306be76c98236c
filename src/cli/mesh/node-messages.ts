import { errorMessage } from '../../base/errors.ts'
import { NodeClosedError } from '../../mesh/sdk/errors.ts'
import type { GossipNode } from '../../mesh/sdk/gossip-node.ts'
import type { NodeEvent } from '../../mesh/sdk/node-event.ts'
import { printable, printNotice } from '../terminal.ts'
import type { OpenedLayer } from './open-layer.ts'

// The messages that `gamemesh node` prints while it runs.

export interface NodeOutput {
  /** Prints a membership change to standard output. Nothing else is printed there, so programs can parse the output. */
  readonly line: (text: string) => void
  /** Prints a human-readable note to standard error. */
  readonly note: (text: string) => void
}

/**
 * Reports membership changes. As in HashiCorp memberlist, "Node left" covers both a graceful leave and a failure. A
 * note on standard error says which of the two happened.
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
        note(
          present.has(name) ? `${name} (${address}) is no longer suspicious` : `${name} (${address}) is back`,
        )
        return joined(name)
      case 'update':
        if (present.has(name)) line(`Node updated: ${name}`)
        return
      case 'suspect':
        return note(`${name} (${address}) is not responding and is now suspicious`)
      case 'leave':
        left(name)
        return note(`${name} (${address}) has left`)
      case 'dead':
        left(name)
        return note(`${name} (${address}) is dead: it did not respond in time`)
      case 'flapping':
        return note(`${name} (${address}) is flapping, so its timeout was increased`)
      case 'forget':
        return left(name)
    }
  }
}

/** How long a joining node waits before it reports that no seed node has responded. */
const SILENCE_REPORTED_AFTER_MS = 2_000
/** The shortest stall that is reported. Shorter stalls are normal on a busy machine. */
const REPORTED_STALL_MS = 1_000
/**
 * Each kind of rejected connection is logged at most once per interval, because anyone who can reach the port could
 * flood the log.
 */
const FAULT_LOG_INTERVAL_MS = 60_000
const MAX_FAULT_REASONS = 64

/** Retries until a seed node responds. Calls `onRejected` if every seed node rejects the join. */
export function joinRoutes(node: GossipNode, seeds: SeedFailures, onRejected: () => void): void {
  const { routes } = seeds
  if (routes.length === 0) return
  const timer = setTimeout(() => {
    printNotice(`no seed node has responded yet (${seeds.text}); retrying with backoff`)
  }, SILENCE_REPORTED_AFTER_MS)
  node
    .join(routes, { keepTrying: true })
    .then((contacted) => printNotice(`joined the mesh through ${contacted} of ${routes.length} routes`))
    .catch((error: unknown) => {
      if (error instanceof NodeClosedError) return
      // The error can include untrusted text from a seed node.
      printNotice(printable(errorMessage(error)))
      onRejected()
    })
    .finally(() => clearTimeout(timer))
}

/** Logs the node's problems, and calls `onEnd` if a problem is fatal. Returns a function that unsubscribes. */
export function reportNodeProblems(node: GossipNode, onEnd: () => void): () => void {
  const reportedAtMs = new Map<string, number>()
  return node.onEvent((event) => {
    switch (event.kind) {
      case 'displaced':
        printNotice(`another node has joined with the name "${node.name}"; give each node a unique name`)
        return onEnd()
      case 'route-rejected':
        return printNotice(
          `the route ${event.address} rejected this node, which will keep retrying: ${printable(event.detail)}`,
        )
      case 'closed':
        printNotice(`the node ${event.reason}`)
        return onEnd()
      case 'overload':
        return printNotice(
          event.begins
            ? `overload started (${event.what}): ${event.detail}`
            : `overload ended (${event.what})`,
        )
      case 'oversized':
        return printNotice(
          `the merged value of "${printable(event.key)}" is too large to reach new members; shrink or delete it`,
        )
      case 'unreplicated':
        return printNotice("no peer has confirmed this node's latest writes, so they may be lost")
      case 'stalled':
        return event.ms < REPORTED_STALL_MS
          ? undefined
          : printNotice(`this process stalled for ${Math.round(event.ms)} ms`)
      case 'fault': {
        const { from, reason } = event
        const nowMs = performance.now()
        if (
          nowMs - (reportedAtMs.get(reason) ?? -Infinity) < FAULT_LOG_INTERVAL_MS ||
          reportedAtMs.size >= MAX_FAULT_REASONS
        )
          return
        reportedAtMs.set(reason, nowMs)
        return printNotice(`rejected a connection: ${reason}${from === '' ? '' : ` (${from})`}`)
      }
      case 'reborn':
        return printNotice('this node has rejoined the mesh with a higher generation')
      default:
    }
  })
}

export function reloadOnHangup(reload: OpenedLayer['reload']): () => void {
  const listener = () => {
    if (!reload) return printNotice('ignoring SIGHUP: this node has no certificates to reload')
    reload()
      .then((done) =>
        printNotice(
          done.ok
            ? 'reloaded the TLS files'
            : `cannot reload the TLS files, so the previous certificates stay in use: ${done.reason}`,
        ),
      )
      .catch((error: unknown) => printNotice(errorMessage(error)))
  }
  process.on('SIGHUP', listener)
  return () => void process.off('SIGHUP', listener)
}

/** Records the latest connection error for each seed node. */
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
    if (reason === undefined) return 'has not responded'
    return SEED_FAILURE_MESSAGES[reason] ?? `is unreachable: ${reason}`
  }
}

const SEED_FAILURE_MESSAGES: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'refused the connection',
  // A TLS server that rejects a certificate closes the connection without giving a reason.
  closed_before_hello: 'closed the connection: it may require a secret or a different certificate',
  hello_timeout: 'did not send a handshake: it may not be a mesh node',
  not_tls: 'does not use TLS',
  // A seed node that uses a secret returns this error in two cases: the cluster name is wrong, or this node uses a
  // certificate.
  tls_failed:
    'aborted the TLS handshake: it may belong to a different cluster, or require a secret instead of a certificate',
}
