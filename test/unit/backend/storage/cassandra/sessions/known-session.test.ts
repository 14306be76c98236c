import { describe, expect, it, jest } from '@jest/globals'
import { createRepository, DEADLINE_MS, settingsOf, START_MS } from './repository-fixture.ts'

const TTL_MS = 60_000
/** By now, only its keep-alives prevent the session from expiring. */
const NOW_MS = START_MS + TTL_MS + 1_000

/** Returns a server that has looked up a session, and the server that has kept the session alive until now. */
async function createServers() {
  const sessionSettings = settingsOf({ ttlMs: TTL_MS })
  const previous = createRepository({ sessionSettings })
  await previous.start('s1')
  await previous.keepAlive('s1', START_MS + 30_000)
  const { tables, runtime } = previous
  const { repository } = createRepository({ sessionSettings, runtime }, tables)
  const deadline = () => runtime.deadline(DEADLINE_MS)
  const known = await repository.find('s1', NOW_MS, deadline())
  tables.statements.length = 0
  return {
    previous,
    tables,
    keepAlive: (nowMs = NOW_MS) => repository.keepAlive('s1', nowMs, deadline(), undefined, known),
    relocate: (nowMs = NOW_MS, session = known) =>
      repository.relocate('s1', { from: 'eu', to: 'us', nowMs }, deadline(), session),
  }
}

describe('a call with a session that the caller already knows', () => {
  it('[LOAD-10] needs one read to keep an old session alive and then relocate it', async () => {
    const { tables, keepAlive, relocate } = await createServers()
    const kept = await keepAlive()
    expect(await relocate(NOW_MS, kept?.session)).toMatchObject({ hasRelocated: true })
    expect(tables.statements.filter((name) => /plain|quorum|serial/.test(name))).toEqual(['sessions plain'])
  })

  it.each(['keepAlive', 'relocate'] as const)(
    '[SITE-2] %s sees an exit that happened since',
    async (call) => {
      const servers = await createServers()
      await servers.previous.exit('s1', NOW_MS)
      expect(await servers[call]()).toMatchObject({ session: { status: 'exited', region: 'eu' } })
    },
  )

  it.each(['keepAlive', 'relocate'] as const)(
    '[SITE-2] %s sees a keep-alive that arrived since',
    async (call) => {
      const servers = await createServers()
      await servers.previous.keepAlive('s1', NOW_MS)
      expect(await servers[call](NOW_MS + TTL_MS - 1)).toMatchObject({ session: { status: 'active' } })
    },
  )

  it.each(['keepAlive', 'relocate'] as const)(
    '[SES-25] %s expires the session if it is due',
    async (call) => {
      expect(await (await createServers())[call](NOW_MS + TTL_MS)).toMatchObject({
        session: { status: 'expired' },
      })
    },
  )
})

it('[DEL-5] its owner cannot find an erased session, even if the write of its start arrives again', async () => {
  const { repository, tables, start, runToCompletion } = createRepository()
  const decide = jest.spyOn(tables, 'decide')
  await start('s1')
  const writes = [...decide.mock.calls]
  await runToCompletion((deadline) => repository.eraseUser('ann', deadline))
  for (const write of writes) expect(await tables.decide(...write)).toMatchObject({ kind: 'applied' })

  const found = await runToCompletion((deadline) => repository.find('s1', START_MS, deadline, 'ann'))
  expect([found.value, found.error]).toEqual([undefined, undefined])
})
