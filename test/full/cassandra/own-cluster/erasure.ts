import { expect, it } from '@jest/globals'
import { MAX_DELETED_PER_BATCH } from '#src/backend/storage/cassandra/deletion/session-deleter.ts'
import { uniformRoundTrips } from '#support/sites/network.ts'
import { inTime, runtime } from '#support/cassandra/keyspaces.ts'
import { exit, find, mapConcurrently, start } from '#support/sites/scenarios/play.ts'
import { open, rig } from '#support/sites/scenarios/shared-rig.ts'

const ERASURE_DEADLINE_MS = 30_000

export function erasureTests(): void {
  it('[DEL-1] deletes a full batch of sessions from the farthest site in one attempt', async () => {
    const { roundTrips } = rig.network
    const store = await open({ contactPoints: [rig.node('asia').host], consistency: 'LOCAL_QUORUM' })
    try {
      const userId = runtime.newId()
      const ids: string[] = []
      // A user's sessions start one at a time, which would take a minute with the delays.
      rig.network.roundTrips = uniformRoundTrips(0)
      while (ids.length < MAX_DELETED_PER_BATCH) {
        const { session } = await start(store, userId)
        await exit(store, session)
        ids.push(session.sessionId)
      }
      rig.network.roundTrips = roundTrips

      await inTime(ERASURE_DEADLINE_MS, (deadline) => store.eraseUser(userId, deadline))
      expect((await mapConcurrently(ids, (id) => find(store, id))).filter(Boolean)).toEqual([])
    } finally {
      rig.network.roundTrips = roundTrips
      await store.close()
    }
  })
}
