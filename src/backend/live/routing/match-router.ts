import { hasStarted, type Match, type Member } from '../../matches/match.ts'
import type { ServerDiscovery } from '../../regions/discovery/server-discovery.ts'
import type { PeerMonitor } from '../../regions/outages/peer-monitor.ts'
import { memberChange } from '../tickets/ticket-position.ts'
import { MatchSender, type MatchSenderDeps } from './match-sender.ts'
import { isSendable } from './row-schema.ts'

export interface MatchRouterDeps extends MatchSenderDeps {
  readonly discovery: Pick<ServerDiscovery, 'runId' | 'peerName' | 'send'>
  readonly peers: Pick<PeerMonitor, 'hasStoppedRenewing'>
}

/** Decides which servers learn of a write to a match: those that the row names for its members. */
export class MatchRouter {
  readonly #discovery: MatchRouterDeps['discovery']
  readonly #peers: MatchRouterDeps['peers']
  readonly #sender: MatchSender

  constructor(deps: MatchRouterDeps) {
    this.#discovery = deps.discovery
    this.#peers = deps.peers
    this.#sender = new MatchSender(deps)
  }

  publish(match: Match, previous: Match | undefined): void {
    // Once a game server runs the match, the row no longer records reconnects.
    const hasStaleServers = match.hosting && previous && hasStarted(previous)
    const byServer = Map.groupBy(this.#recipients(match, previous), ({ server }) =>
      hasStaleServers ? undefined : server,
    )
    byServer.delete(this.#discovery.runId)
    if (byServer.size === 0) return

    // A new match is read together with its tickets.
    const rowJson = previous && isSendable(match) ? JSON.stringify(match) : undefined
    for (const [server, members] of byServer) {
      const update = { rowJson, versions: members.map((member) => memberChange(match, member)) }
      const name = this.#peerName(server)
      if (name === undefined) this.#sender.broadcast(update)
      else this.#sender.send(name, update)
    }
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
