import { expect } from '@jest/globals'
import { SessionAudit } from '#src/backend/console/session-audit.ts'
import type { Session } from '#src/backend/sessions/session.ts'
import type { OpenedStore } from '#src/backend/storage/opened-store.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { eventually } from '../eventually.ts'
import { Server } from './contract-servers.ts'

/**
 * Starts sessions on one server, and deletes some of them through another server. Only the session that `lose`
 * deletes directly from the tables may count as lost.
 */
export async function checkSessionAudit(
  [store, otherStore]: readonly [OpenedStore, OpenedStore],
  lose: (session: Session) => Promise<unknown>,
): Promise<void> {
  const runtime = systemRuntime()
  const [server, other] = [new Server(store, runtime), new Server(otherStore, runtime)]
  const audit = new SessionAudit({ store, runtime, log: silentLogger })
  const nowMs = runtime.wallNowMs()
  const start = async (startMs: number) => {
    const ids = { sessionId: runtime.newId(), userId: runtime.newId() }
    const { session } = await server.start({
      ...ids,
      region: 'eu',
      nowMs: startMs,
      idFrom: 'here',
      mayRepeat: false,
    })
    audit.add(session, 'eu')
    return session
  }
  // The oldest entry is checked last, so a false loss would be reported before the real one.
  const lost = await start(nowMs)
  const [old, erased] = await Promise.all([start(nowMs - 3_000), start(nowMs), start(nowMs)])
  await other.exit(old.sessionId, nowMs - 2_000)
  await other.deleteEnded(nowMs - 1_000)
  expect(await server.find(old.sessionId)).toBeUndefined()
  await other.eraseUser(erased.userId)
  await lose(lost)
  await eventually('the audit finds a loss', () => {
    audit.refresh()
    return audit.report().lost.includes(lost.sessionId) || undefined
  })
  await audit.stop()
  expect(audit.report()).toEqual({ checked: 2, lost: [lost.sessionId] })
}
