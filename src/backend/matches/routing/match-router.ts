import type { Runtime } from '../../../base/runtime-port.ts'
import { hasStarted, type Match, type Member } from '../match.ts'
import type { ServerDiscovery } from '../../regions/discovery/server-discovery.ts'
import type { PeerMonitor } from '../../regions/outages/peer-monitor.ts'
import { memberChange } from './ticket-position.ts'
import { MatchSender, type MatchSenderDeps } from './match-sender.ts'
import { isSendable } from './row-schema.ts'

const READ_REQUEST_INTERVAL_MS = 2_000

export interface MatchRouterDeps extends MatchSenderDeps {
  readonly discovery: Pick<ServerDiscovery, 'runId' | 'peerName' | 'send'>
  readonly peers: Pick<PeerMonitor, 'hasStoppedRenewing'>
}

/** Decides which servers learn of a write to a match: those that the row names for its members. */
export class MatchRouter {
  readonly #discovery: MatchRouterDeps['discovery']
  readonly #peers: MatchRouterDeps['peers']
  readonly #runtime: Runtime
  readonly #sender: MatchSender
  readonly #requestedReads = new Set<string>()

  constructor(deps: MatchRouterDeps) {
    this.#discovery = deps.discovery
    this.#peers = deps.peers
    this.#runtime = deps.runtime
    this.#sender = new MatchSender(deps)
  }

  publish(match: Match, previous: Match | undefined): void {
    // Receivers must read the claimed ticket anyway, so a new match sends only versions.
    this.#send(match, previous, previous && isSendable(match) ? 'row' : 'versions')
  }

  /**
   * Makes the members' servers read the row, unless they have its version. Returns false for a recent duplicate,
   * because retries by a player or a failing timer must not multiply.
   */
  requestRead(match: Match, previous: Match | undefined): boolean {
    const key = `${match.matchId} ${previous?.version} ${match.version}`
    if (this.#requestedReads.has(key)) return false
    this.#requestedReads.add(key)
    void this.#runtime.sleep(READ_REQUEST_INTERVAL_MS).then(() => this.#requestedReads.delete(key))

    this.#send(match, previous, 'versions')
    return true
  }

  /** Returns true if the row names this server, and the other servers that it names can send their writes here. */
  isRoutedHere({ members, hosting }: Match): boolean {
    const { runId } = this.#discovery
    // A failed server writes nothing, and polling all of its matches would add to the load of the failover.
    const connected = members.filter(
      ({ server, departure, away }) =>
        server !== undefined && !departure && !away && !this.#peers.hasStoppedRenewing(server),
    )
    return (
      !hosting &&
      connected.some(({ server }) => server === runId) &&
      connected.every(({ server }) => server === runId || this.#peerName(server) !== undefined)
    )
  }

  #send(match: Match, previous: Match | undefined, content: 'row' | 'versions'): void {
    // Once a game server runs the match, the row no longer records reconnects.
    const mustBroadcast = match.hosting && previous && hasStarted(previous)
    const byServer = Map.groupBy(this.#recipients(match, previous), ({ server }) =>
      mustBroadcast ? undefined : server,
    )
    byServer.delete(this.#discovery.runId)
    if (byServer.size === 0) return

    const rowJson = content === 'row' ? JSON.stringify(match) : undefined
    for (const [server, members] of byServer) {
      const update = { rowJson, versions: members.map((member) => memberChange(match, member)) }
      const name = this.#peerName(server)
      if (name === undefined) this.#sender.broadcast([update])
      else this.#sender.send(name, update)
    }
  }

  /** A member who has switched servers is listed for both, so that the old server learns that it gets no more rows. */
  #recipients(match: Match, previous: Match | undefined): Member[] {
    return match.members.flatMap((member, index) => {
      const before = previous?.members[index]
      if (before?.departure || (before?.away && member.away && !match.hosting)) return []
      const hasSwitched =
        before && before.server !== member.server && this.#peerName(before.server) !== undefined
      return hasSwitched ? [member, before] : [member]
    })
  }

  #peerName(server: string | undefined): string | undefined {
    return server === undefined ? undefined : this.#discovery.peerName(server)
  }
}
