import { EventEmitter } from 'node:events'
import type { ChangeListener } from '../live/change-events.ts'
import type { PlayerListener } from '../players/player-service.ts'
import type { SessionListener } from '../sessions/session-events.ts'

type Listener = ChangeListener & PlayerListener

type EventArguments = { [Name in keyof Listener]: Parameters<Listener[Name]> } & {
  /** This server has started, relocated or ended a session. */
  localSessionChange: Parameters<SessionListener>
  requestFinished: [route: string, status: number, seconds: number]
}

/**
 * Carries changes between the features of one server, so that a feature does not need to know who follows its changes.
 * Each `Listener` method emits the event of the same name.
 */
export class ServerEvents extends EventEmitter<EventArguments> implements Listener {
  readonly sessionChanged = this.#emitter('sessionChanged')
  readonly sessionsRelocated = this.#emitter('sessionsRelocated')
  readonly playerChanged = this.#emitter('playerChanged')
  readonly playerRemoved = this.#emitter('playerRemoved')
  readonly ticketChanged = this.#emitter('ticketChanged')
  readonly matchChanged = this.#emitter('matchChanged')
  readonly writeDelayed = this.#emitter('writeDelayed')

  #emitter<Name extends keyof Listener>(name: Name) {
    return (...args: EventArguments[Name]) => void (this as EventEmitter).emit(name, ...args)
  }
}
