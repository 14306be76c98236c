import { toGamemeshError } from './errors.ts'
import { isTemporary, retryDelayMs, sleep } from './http.ts'
import type { GameTypes, LogDataOf, LogEntry, Match } from './index.ts'

/** The client has already retried a failed read for 30 seconds, so further retries can be slow. */
const FIRST_RETRY_MS = 2_000
const MAX_RETRY_MS = 30_000

type OnChange<Game extends GameTypes> = (log: readonly LogEntry<LogDataOf<Game>>[]) => void

/**
 * Calls `onChange` with a match's whole log, once the earlier entries have arrived and after each new one, until the
 * signal aborts. An outage only delays the first call. Rejects if the server rejects the request for those entries.
 */
export async function followLog<Game extends GameTypes>(
  match: Match<Game>,
  onChange: OnChange<Game>,
  signal: AbortSignal,
): Promise<void> {
  for (let failures = 0; !signal.aborted; failures++) {
    try {
      return await tryFollowLog(match, onChange, signal)
    } catch (thrown) {
      if (!isTemporary(toGamemeshError(thrown))) throw thrown
      await sleep(retryDelayMs(failures, FIRST_RETRY_MS, MAX_RETRY_MS), signal)
    }
  }
}

async function tryFollowLog<Game extends GameTypes>(
  match: Match<Game>,
  onChange: OnChange<Game>,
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
  if (!signal.aborted) onChange([...earlier, ...later])
}
