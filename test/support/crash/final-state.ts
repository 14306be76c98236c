import { eventually } from '../eventually.ts'
import type { Client } from './client.ts'
import type { Call, Found, ReportedSession } from './history.ts'
import { SERVER_NAMES, type ServerName } from './server-names.ts'

const READERS = 12

/**
 * Once all servers have recovered, retries unacknowledged requests with the same key on several servers, as real
 * clients would. The retries are recorded like any other call, so the checker verifies that they are consistent.
 */
export async function retryAllCalls(client: Client, calls: readonly Call[]): Promise<void> {
  await forEachConcurrently(buildRetries(calls), async (retry) => {
    for (const server of SERVER_NAMES) await retryUntilResponse(() => retry(client, server))
  })
}

type Retry = (client: Client, server: ServerName) => Promise<{ readonly kind: string }>

/**
 * Builds one retry per idempotency key and per ended session. Each user's retries run sequentially, so that the checker
 * can order them.
 */
function buildRetries(calls: readonly Call[]): Retry[] {
  const byUser = Map.groupBy(calls, ({ userId }) => userId)
  return [...byUser].map(([userId, userCalls]) => {
    const keys = new Set(userCalls.flatMap((call) => (call.kind === 'start' && call.key ? [call.key] : [])))
    const exits = new Set(userCalls.flatMap((call) => (call.kind === 'exit' ? [call.sessionId] : [])))
    return async (client, server) => {
      let last: { readonly kind: string } = { kind: 'answered' }
      for (const key of keys) last = await retryUntilResponse(() => client.start(server, { userId, key }))
      for (const sessionId of exits)
        last = await retryUntilResponse(() => client.exit(server, userId, sessionId))
      return last
    }
  })
}

/** A recovered server may briefly reject calls while circuit breakers are open or its Cassandra node is starting. */
function retryUntilResponse<T extends { readonly kind: string }>(send: () => Promise<T>): Promise<T> {
  return eventually('a response after all servers are back', async () => {
    const outcome = await send()
    return outcome.kind !== 'unanswered' && outcome
  })
}

/** Lists every user's sessions, and looks up by ID each session that these calls returned. */
export async function readFinalState(
  client: Client,
  users: readonly string[],
  calls: readonly Call[],
): Promise<Found> {
  const listed = new Map<string, ReportedSession[]>()
  const lookedUp = new Map<string, ReportedSession | undefined>()
  const ids = new Set(
    calls.flatMap(({ outcome }) =>
      outcome.kind === 'answered' && 'session' in outcome ? [outcome.session.sessionId] : [],
    ),
  )
  await forEachConcurrently(users, async (user, server) => listed.set(user, await client.list(server, user)))
  await forEachConcurrently([...ids], async (id, server) => lookedUp.set(id, await client.lookUp(server, id)))
  return { listed, lookedUp }
}

/** Runs a few calls at a time, rotating through the servers. */
async function forEachConcurrently<T>(
  items: readonly T[],
  work: (item: T, server: ServerName) => Promise<unknown>,
): Promise<void> {
  const waiting = items.entries()
  await Promise.all(
    Array.from({ length: READERS }, async () => {
      for (const [index, item] of waiting)
        await work(item, SERVER_NAMES[index % SERVER_NAMES.length] ?? 'main')
    }),
  )
}
