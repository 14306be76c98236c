import { describe, expect, it } from '@jest/globals'
import type { StartCommand } from '#src/backend/sessions/decide.ts'
import { SESSION_POLICIES } from '#src/backend/sessions/session.ts'
import type { Server } from '#support/contract/contract-servers.ts'
import { times } from '#support/contract/rules/parallel.ts'
import { type Intercept, newStart, useInterceptedServers } from './intercepted-servers.ts'
import { inTime, runtime } from '#support/cassandra/keyspaces.ts'
import { writeDuplicateStart, writeOrphanOwner, writeOrphanSession } from './stray-rows.ts'

const { keyspace, open, findTraces } = useInterceptedServers()

/**
 * Runs an erasure on a server that crashes once it has sent `maxWrites` writes. A crash just after one write
 * leaves the same rows as a crash just before the next. Returns the number of writes that were sent.
 */
async function eraseUntilCrash(userId: string, maxWrites: number): Promise<number> {
  const writes: Promise<unknown>[] = []
  await inTime(120_000, async (deadline) => {
    const intercept: Intercept = (query, send) => {
      if (query.startsWith('SELECT')) return send()
      if (writes.length === maxWrites) {
        deadline.cancel('the server crashed')
        return Promise.reject(new Error('the server crashed'))
      }
      const write = send()
      writes.push(write)
      return write
    }
    await open({ intercept })
      .store.eraseUser(userId, deadline)
      .catch((error: unknown) => {
        if (writes.length < maxWrites) throw error
      })
  })
  await Promise.all(writes)
  return writes.length
}

/** Creates one user for each write of an erasure, and interrupts that user's erasure just before that write. */
async function crashAtEveryWrite<User extends { userId: string }>(createUser: () => Promise<User>) {
  const writeCount = await eraseUntilCrash((await createUser()).userId, Infinity)
  const users = await Promise.all(times(writeCount, createUser))
  await Promise.all(users.map(({ userId }, index) => eraseUntilCrash(userId, index)))
  return users
}

async function expectUsableSession(server: Server, start: StartCommand): Promise<void> {
  const { session } = await server.start(start)
  const nowMs = runtime.wallNowMs()
  expect(await server.keepAlive(session.sessionId, nowMs)).toMatchObject({ session: { status: 'active' } })
  expect(await server.userSessions(start.userId)).toContainEqual(session)
  expect(await server.activeSessions(start.region)).toContainEqual(session)
  expect(await server.exit(session.sessionId, nowMs)).toMatchObject({ outcome: 'ended' })
}

describe('an erasure that is interrupted at any write', () => {
  it('[DEL-8] leaves no trace once it is retried', async () => {
    const server = open({ consistency: 'LOCAL_QUORUM' })
    const users = await crashAtEveryWrite(async () => {
      const { userId, sessionId, startedAtMs } = (await server.start(newStart())).session
      await server.relocate(sessionId, 'us')
      await server.keepAlive(sessionId, startedAtMs + 1)
      await writeDuplicateStart(keyspace(), { userId, sessionId }, 'asia')
      const strayIds = [
        await writeOrphanSession(keyspace(), userId),
        await writeOrphanOwner(keyspace(), userId),
      ]
      return { userId, ids: [userId, sessionId, ...strayIds] }
    })
    await Promise.all(users.map(({ userId }) => server.eraseUser(userId)))
    expect(await findTraces(...users.flatMap(({ ids }) => ids))).toEqual([])
  })

  it.each(SESSION_POLICIES)(
    '[DEL-8] lets the user start a usable session under the %s policy',
    async (policy) => {
      const server = open({ policy })
      const starts = await crashAtEveryWrite(async () => {
        const start = newStart({ region: policy, mayRepeat: true })
        await server.start(start)
        return start
      })
      const restarts = starts.map(async (start) => {
        // Under the `reject` policy, the client first ends any conflicting session.
        if (policy === 'reject') await server.exit(start.sessionId, start.nowMs)
        await expectUsableSession(server, newStart({ userId: start.userId, region: policy }))
      })
      await Promise.all(restarts)
    },
  )

  it('[DEL-8] lets the same idempotency key return a usable session', async () => {
    const server = open()
    const starts = await crashAtEveryWrite(async () => {
      const start = newStart({ region: 'keyed', mayRepeat: true })
      await server.start(start)
      return start
    })
    await Promise.all(starts.map((start) => expectUsableSession(server, start)))
  })
})
