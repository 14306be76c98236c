import { describe, expect, it } from '@jest/globals'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import type { SessionSettings } from '#src/backend/sessions/session.ts'
import { SETTINGS_CHECK_MS } from '#src/backend/storage/cassandra/schema/session-settings.ts'
import { recordingLogger } from '#support/recording-logger.ts'
import { START_MS, createRepository, settingsOf } from '../sessions/repository-fixture.ts'

describe('session settings that change while the server runs', () => {
  it('[CAS-4] are logged once, and cause only start requests, keep-alives and the health check to fail', async () => {
    let stored: SessionSettings = settingsOf({})
    const { log, lines } = recordingLogger()
    const server = createRepository({ readSettings: async () => stored, log })
    const { repository, advance, start, keepAlive, find, exit, runToCompletion } = server
    repository.run()
    await advance(3 * SETTINGS_CHECK_MS)
    expect((await start('s1')).value).toMatchObject({ outcome: 'created' })

    stored = settingsOf({ policy: 'reject' })
    await advance(3 * SETTINGS_CHECK_MS)
    const changed = expect.objectContaining({
      message: expect.stringContaining('ACTIVE_SESSION_POLICY=reject'),
    })
    expect((await start('s2')).error).toEqual(changed)
    expect((await start('s2')).error).toBeInstanceOf(StoreUnavailableError)
    expect((await keepAlive('s1', START_MS)).error).toEqual(changed)
    expect((await runToCompletion((deadline) => repository.check(deadline))).error).toEqual(changed)
    expect((await find('s1', START_MS)).value).toMatchObject({ status: 'active' })
    expect((await exit('s1', START_MS + 1)).value).toMatchObject({ outcome: 'ended' })
    expect(lines.filter((line) => line.includes('settings have changed'))).toHaveLength(1)

    stored = settingsOf({})
    await advance(3 * SETTINGS_CHECK_MS)
    expect((await start('s3')).error).toEqual(changed)
    await repository.close()
  })

  it('[CAS-4] are assumed to be unchanged while they cannot be read', async () => {
    const readSettings = async () => {
      throw new Error('away')
    }
    const { repository, advance, start } = createRepository({ readSettings })
    repository.run()
    await advance(3 * SETTINGS_CHECK_MS)
    expect((await start('s1')).value).toMatchObject({ outcome: 'created' })
    await repository.close()
  })
})
