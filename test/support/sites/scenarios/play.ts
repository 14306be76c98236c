import type { ExitResult, SessionStore } from '#src/backend/sessions/ports.ts'
import type { StartResult } from '#src/backend/sessions/decide.ts'
import type { Session } from '#src/backend/sessions/session.ts'
import { inTime, runtime, TIMEOUT_MS } from '../../cassandra/keyspaces.ts'

const CONCURRENCY = 20

export function start(
  store: SessionStore,
  userId = `user-${runtime.newId()}`,
  region = 'eu',
): Promise<StartResult> {
  const nowMs = Math.floor(runtime.wallNowMs())
  const command = {
    sessionId: runtime.newId(),
    userId,
    region,
    nowMs,
    idFrom: 'here' as const,
    mayRepeat: false,
  }
  return inTime(TIMEOUT_MS, (deadline) => store.start(command, deadline))
}

export function find(store: SessionStore, sessionId: string): Promise<Session | undefined> {
  return inTime(TIMEOUT_MS, (deadline) => store.find(sessionId, runtime.wallNowMs(), deadline))
}

export function exit(
  store: SessionStore,
  { sessionId, startedAtMs }: Session,
): Promise<ExitResult | undefined> {
  return inTime(TIMEOUT_MS, (deadline) => store.exit(sessionId, startedAtMs + 1, deadline))
}

export async function mapConcurrently<Item, Result>(
  items: readonly Item[],
  work: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = []
  for (let at = 0; at < items.length; at += CONCURRENCY)
    results.push(...(await Promise.all(items.slice(at, at + CONCURRENCY).map(work))))
  return results
}
