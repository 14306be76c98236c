import { expect, it, jest } from '@jest/globals'
import cassandra from 'cassandra-driver'
import type { SessionStore } from '#src/backend/sessions/ports.ts'
import { eventually } from '#support/eventually.ts'
import { recordingLogger } from '#support/recording-logger.ts'
import { start } from '#support/sites/scenarios/play.ts'
import { open, rig } from '#support/sites/scenarios/shared-rig.ts'

const { quorum, localQuorum } = cassandra.types.consistencies

/** Starts a session and returns the commit level that its conditional write was sent with. */
async function commitLevel(store: SessionStore): Promise<number | undefined> {
  const batch = jest.spyOn(cassandra.Client.prototype, 'batch')
  try {
    expect(await start(store)).toMatchObject({ outcome: 'created' })
    const sentOptions = batch.mock.calls.map((call) => call[1] as cassandra.QueryOptions)
    return sentOptions.find((options) => options.serialConsistency !== undefined)?.consistency
  } finally {
    batch.mockRestore()
  }
}

export function commitLevelTests(): void {
  it('[SITE-20] is LOCAL_QUORUM only while every node is up and has safe settings', async () => {
    const us = rig.node('us')
    const stores: SessionStore[] = []
    const openInEu = async () => {
      const { log, lines } = recordingLogger()
      const store = await open({ contactPoints: [rig.node('eu').host], consistency: 'LOCAL_QUORUM' }, log)
      stores.push(store)
      return { store, log: lines.filter((line) => !line.includes('"debug"')).join('\n') }
    }
    try {
      const { store, log } = await openInEu()
      expect(log).toContain('survives the loss of any one node or any one site')
      await eventually('the store commits locally', async () => (await commitLevel(store)) === localQuorum)

      await us.kill()
      const duringOutage = await openInEu()
      expect(duringOutage.log).toContain(`${us.host} (us) did not respond`)
      expect(await commitLevel(duringOutage.store)).toBe(quorum)
      expect(await commitLevel(store)).toBe(quorum)

      await us.start({ paxos_state_purging: 'gc_grace' })
      await eventually('a new store reads the new settings', async () => {
        const afterRestart = await openInEu()
        return afterRestart.log.includes(`paxos_state_purging is gc_grace on Cassandra node ${us.host}`)
      })
      for (const each of stores) expect(await commitLevel(each)).toBe(quorum)

      await us.kill()
      await us.start()
      await eventually(
        'the store commits locally again',
        async () => (await commitLevel(store)) === localQuorum,
      )
    } finally {
      await Promise.all(stores.map((store) => store.close()))
    }
  })
}
