import { toGamemeshError } from '../errors.ts'
import { isTemporary, retryDelayMs, sleep } from '../http.ts'
import type { GameTypes, LogDataOf, LogEntry, Match } from '../index.ts'
import { useSubscription } from './use-subscription.ts'

/** The client has already retried a failed read for 30 seconds, so further retries can be slow. */
const FIRST_RETRY_MS = 2_000
const MAX_RETRY_MS = 30_000
const NO_ENTRIES: readonly never[] = []

/** What `useLog()` returns. */
export interface LogResult<Game extends GameTypes = GameTypes> {
  /** This player's entries, oldest first. The list only grows, so an entry's index can be its `key`. */
  readonly entries: readonly LogEntry<LogDataOf<Game>>[]
  /** True until the earlier entries have arrived. Until then, `entries` is empty. */
  readonly isLoading: boolean
  /** Set if the server has rejected the request for the earlier entries. An outage only delays them. */
  readonly error: Error | undefined
}

/**
 * Returns a match's log from its start, and renders the component again for each new entry. The list has no gaps and no
 * repeats, even after a reconnect. Each component that mounts with this hook fetches the earlier entries again.
 *
 * @example
 * ```tsx
 * const { entries } = useLog(match)
 * return entries.map(({ data }, index) => <p key={index}>{data.text}</p>)
 * ```
 */
export function useLog<Game extends GameTypes>(match: Match<Game>): LogResult<Game> {
  const [{ entries, error }] = useSubscription<LogResult<Game>>(
    async (update, signal) => {
      for (let failures = 0; !signal.aborted; failures++) {
        try {
          return await followLog(match, (log) => update({ entries: log }), signal)
        } catch (thrown) {
          if (!isTemporary(toGamemeshError(thrown))) throw thrown
          await sleep(retryDelayMs(failures, FIRST_RETRY_MS, MAX_RETRY_MS), signal)
        }
      }
    },
    [match],
  )

  return { entries: entries ?? NO_ENTRIES, isLoading: !entries && !error, error }
}

/** Resolves once the earlier entries have arrived, and then keeps calling `onChange` until the signal aborts. */
async function followLog<Game extends GameTypes>(
  match: Match<Game>,
  onChange: (log: LogResult<Game>['entries']) => void,
  signal: AbortSignal,
): Promise<void> {
  const earlier: LogEntry<LogDataOf<Game>>[] = []
  const later: typeof earlier = []
  let hasEarlier = false

  // `readLog` stops exactly where the listener starts, provided that both begin in the same tick.
  const stopListening = match.on('log', (entry) => {
    later.push(entry)
    if (hasEarlier) onChange([...earlier, ...later])
  })
  signal.addEventListener('abort', stopListening)

  try {
    for await (const entry of match.readLog()) {
      if (signal.aborted) return
      earlier.push(entry)
    }
  } catch (error) {
    signal.removeEventListener('abort', stopListening)
    stopListening()
    throw error
  }

  hasEarlier = true
  onChange([...earlier, ...later])
}
