import { followLog } from '../follow-log.ts'
import type { GameTypes, LogDataOf, LogEntry, Match } from '../index.ts'
import { useSubscription } from './use-subscription.ts'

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
    (update, signal) => followLog(match, (log) => update({ entries: log }), signal),
    [match],
  )

  return { entries: entries ?? NO_ENTRIES, isLoading: !entries && !error, error }
}
