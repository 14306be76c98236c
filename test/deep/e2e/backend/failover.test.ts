// Main and one region as real processes. The time limits are tested on virtual time, in test/unit/backend/regions.
import { describe, expect, it } from '@jest/globals'
import { ProcessCluster } from '../../../support/cluster.ts'
import { eventually } from '../../../support/eventually.ts'

describe('when the only region is killed', () => {
  it('[DRAIN-6] its sessions relocate to a main server that starts after its lease has expired', async () => {
    await using cluster = new ProcessCluster({ FAILOVER_AFTER_SECONDS: '2' })
    const main = await cluster.addServer()
    const eu = await cluster.addRegion(main, 'eu')
    const call = async (path: string, body?: object) => {
      const headers = { 'content-type': 'application/json' }
      const response = await fetch(
        main.url + path,
        body && { method: 'POST', headers, body: JSON.stringify(body) },
      )
      return (await response.json()) as { region: string; session_id: string; status: string }
    }
    let users = 0
    const session = await eventually('a session starts in eu', async () => {
      const created = await call('/game/start', { user_id: `user-${users++}` })
      return created.region === 'eu' ? created : undefined
    })
    await Promise.all([eu.kill(), main.kill()])
    await new Promise((resolve) => setTimeout(resolve, 21_000))

    await cluster.addServer(main.env)
    const relocated = await eventually('the session leaves eu', async () => {
      const found = await call(`/game/sessions/${session.session_id}`)
      return found.region === 'eu' ? undefined : found
    })
    expect(relocated).toMatchObject({ region: 'main', status: 'active' })
  })
})
