import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, it, jest } from '@jest/globals'
import supertest from 'supertest'
import { DEFAULT_SESSION_SETTINGS } from '#src/backend/sessions/session.ts'
import { openEmbeddedSessionStore } from '#src/backend/storage/embedded/embedded-session-store.ts'
import { GroupCommit } from '#src/backend/storage/embedded/group-commit.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { type Deadline, withDeadline } from '#src/base/runtime-port.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { newMain } from '#support/backend/composed-main.ts'
import { noStoreEvents } from '#support/no-events.ts'

/** More than an erasure deletes in one commit. */
const SESSIONS = 201

afterEach(() => void jest.restoreAllMocks())

it('[HTTP-2800] an erasure reports an unknown outcome if its second commit fails', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'gamemesh-erasure-'))
  await using cleanup = new AsyncDisposableStack()
  const runtime = systemRuntime()
  const options = {
    dataDir: folder.path,
    sessionSettings: { ...DEFAULT_SESSION_SETTINGS, policy: 'allow' },
  } as const
  const store = await openEmbeddedSessionStore(options, runtime, noStoreEvents, silentLogger)
  cleanup.defer(() => store.close())

  const command = {
    userId: 'ann',
    region: 'main',
    nowMs: Date.now(),
    idFrom: 'here',
    mayRepeat: false,
  } as const
  const start = (deadline: Deadline) => store.start({ ...command, sessionId: runtime.newId() }, deadline)
  await Promise.all(Array.from({ length: SESSIONS }, () => withDeadline(runtime, 60_000, start)))

  const submit = Reflect.get(GroupCommit.prototype, 'submit')
  jest
    .spyOn(GroupCommit.prototype, 'submit')
    .mockImplementationOnce(submit)
    .mockRejectedValue(new StoreUnavailableError('the disk is full'))

  const { body } = await supertest(newMain({}, undefined, { store }).app).delete('/api/users/ann')

  expect(body.code).toBe('outcome_unknown')
})
