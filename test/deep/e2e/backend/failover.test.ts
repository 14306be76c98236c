// Main and one region as real processes. The time limits are tested on virtual time, in test/unit/backend/regions.
import { describe, expect, it } from '@jest/globals'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { sendWithRetries } from '#support/waiting-player.ts'

/** Leases expire by the time since boot. This preload adds more than a lease lasts, so that the test need not wait. */
const LATER =
  'data:text/javascript,const{bigint}=process.hrtime;process.hrtime.bigint=()=>bigint()+21_000_000_000n'

describe('when the only region is killed', () => {
  it('[DRAIN-6] its sessions relocate to a main server that starts after its lease has expired', async () => {
    await using cluster = new ProcessCluster({ FAILOVER_AFTER_SECONDS: '1' })
    const main = await cluster.addServer()
    const eu = await cluster.addRegion(main, 'eu')
    const session = await sendWithRetries('POST', `${eu.url}/game/start`, { user_id: 'ann' })
    await Promise.all([eu.kill(), main.kill()])

    await cluster.addServer({ ...main.env, NODE_OPTIONS: `--import ${LATER}` })
    const relocated = await eventually('the session leaves eu', async () => {
      const found = await sendWithRetries('GET', `${main.url}/game/sessions/${session.session_id}`)
      return found.region === 'eu' ? undefined : found
    })
    expect(relocated).toMatchObject({ region: 'main', status: 'active' })
  })
})
