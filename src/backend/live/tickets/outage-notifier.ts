import type { Runtime } from '../../../base/runtime-port.ts'
import type { OutageMonitor } from '../../regions/outages/outage-monitor.ts'
import { isRunningOnGameServer, isRunningWithRules } from '../../matches/match.ts'
import { CLOSE } from '../protocol.ts'
import type { FollowedPlayer } from './followed-player.ts'

/** A message pauses the client's clock for the grace period, so the next one must arrive before that ends. */
const REPEAT_MS = 3_000
/** A server that is cut off disconnects this share of its players per tick, so that they do not all reconnect at once. */
const DISCONNECT_SHARE = 1 / 3

export interface OutageNotifierDeps {
  readonly outageMonitor: Pick<OutageMonitor, 'outages' | 'isInOutage' | 'isCutOff'>
  readonly runtime: Runtime
}

/** Sends the paused clock to the players in matches, or sends those players to a server that can use the store. */
export class OutageNotifier {
  readonly #deps: OutageNotifierDeps
  readonly #players: ReadonlyMap<string, FollowedPlayer>
  /** The end of the latest outage, as of the last notification. */
  #notifiedEndMs = 0

  constructor(deps: OutageNotifierDeps, players: ReadonlyMap<string, FollowedPlayer>) {
    this.#deps = deps
    this.#players = players
  }

  tick(): void {
    const { outages, isInOutage, isCutOff } = this.#deps.outageMonitor
    if (isCutOff) return this.#disconnectSome()

    const endMs = outages.at(-1)?.endMs ?? 0
    const isDue = isInOutage ? endMs - this.#notifiedEndMs >= REPEAT_MS : endMs !== this.#notifiedEndMs
    if (!isDue) return

    this.#notifiedEndMs = endMs
    for (const { playing, feeds } of this.#players.values())
      if (playing && isRunningWithRules(playing.match)) feeds.pushClock(playing.match, isInOutage)
  }

  #disconnectSome(): void {
    const random = this.#deps.runtime.random('cut-off')
    for (const { playing, feeds } of this.#players.values())
      // A match on a game server continues without this socket.
      if (playing && !isRunningOnGameServer(playing.match) && random.next() < DISCONNECT_SHARE)
        feeds.close(CLOSE.restart, 'the server cannot reach the store; connect to another server')
  }
}
