import { toGamemeshError } from '../errors.ts'
import type { GamemeshError, GameSession, GameTypes, PlayOptions, ProfileOf } from '../index.ts'

/** The player's search for a live match, from `useSession()`. It continues through a reload. */
export interface Search<Game extends GameTypes = GameTypes> {
  /** `canceling` lasts until the server responds. If it has already found a match, the player gets that match. */
  readonly status: 'idle' | 'searching' | 'canceling'
  /**
   * Why the last search failed, such as `ticket_timed_out`, `ticket_rejected` or `cooldown`. If `cancel` failed, the
   * status is `searching` again.
   */
  readonly error: GamemeshError | undefined
  /** Joins a queue, as `session.play()` does. It does nothing without a session, or unless the status is `idle`. */
  readonly start: (queue: string, options?: Omit<PlayOptions<ProfileOf<Game>>, 'signal'>) => void
  /** Leaves the queue. It does nothing unless the status is `searching`. */
  readonly cancel: () => void
}

export const NO_SEARCH: Search = { status: 'idle', error: undefined, start: () => {}, cancel: () => {} }

/**
 * Reports the search now and after each change. The server knows whether the player is waiting, even after a reload,
 * but its response takes time. While a request is in flight, that request therefore decides the status.
 */
export function followSearch<Game extends GameTypes>(
  session: GameSession<Game>,
  onChange: (search: Search<Game>) => void,
): void {
  let isWaiting = false
  /** Stands for the pending call of `play()` or `cancelSearch()`. It is aborted once the player has canceled. */
  let request: AbortController | undefined

  function status(): Search['status'] {
    if (request?.signal.aborted) return 'canceling'
    return request || isWaiting ? 'searching' : 'idle'
  }

  function report(error?: GamemeshError) {
    onChange({ status: status(), error, start, cancel })
  }

  const start: Search<Game>['start'] = (queue, options) => {
    if (status() !== 'idle') return

    void send((signal) => session.play(queue, { ...options, signal }))
    report()
  }

  function cancel() {
    if (status() !== 'searching') return

    // After a reload, there is no call of `play()` to abort.
    if (!request) void send(() => session.cancelSearch())
    // This cancels a call of `play()`. For either call, it changes the status to `canceling`.
    request?.abort()
    report()
  }

  async function send(call: (signal: AbortSignal) => Promise<unknown>) {
    const sent = (request = new AbortController())
    let error: GamemeshError | undefined
    try {
      await call(sent.signal)
    } catch (thrown) {
      if (thrown !== sent.signal.reason) error = toGamemeshError(thrown)
    }
    if (request !== sent) return

    request = undefined
    // A cancellation is not a failure, even if it comes from the player's other tab.
    report(error?.code === 'ticket_canceled' ? undefined : error)
  }

  session.on('search', (search) => {
    isWaiting = search.isWaiting
    report(search.error)
  })
  // The match must not stay hidden behind a cancellation that came too late and is still in flight.
  session.on('match', () => {
    request = undefined
    report()
  })
  report()
}
