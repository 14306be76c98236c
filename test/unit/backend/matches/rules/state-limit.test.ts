import { describe, expect, it } from '@jest/globals'
import { createCluster } from '#support/backend/match-cluster.ts'
import { directRules } from '#support/direct-rules.ts'
import * as sizedRules from '#support/sized-rules.ts'
import { type Sizes, stringOfBytes } from '#support/sized-rules.ts'
import { type DeployedServer, Deployment } from '../deployment.ts'

const KIB = 1024
const RULES_FAILED = { code: 'rules_failed' }

function queueWith(maxStateKib?: number) {
  const maxStateBytes = maxStateKib && maxStateKib * KIB
  return { name: 'duel', digest: `limit ${maxStateKib}`, rules: directRules(sizedRules), maxStateBytes }
}

async function playWith(maxStateKib?: number) {
  const cluster = createCluster(queueWith(maxStateKib))
  return { ...cluster, match: await cluster.play('ann', 'bob') }
}

describe('max_state_kib', () => {
  it.each([
    [undefined, 16, "raise the queue's max_state_kib, which allows a state of up to 128 KiB"],
    [40, 40, "raise the queue's max_state_kib, which allows a state of up to 128 KiB"],
    [128, 128, 'max_state_kib cannot allow a larger state, so make it smaller'],
  ])(
    '[RULES-1920] of %s allows a state of %d KiB, and explains a larger one',
    async (setting, kib, remedy) => {
      const { match, errors } = await playWith(setting)
      await match.move('ann', { stateBytes: kib * KIB })
      await expect(match.move('ann', { stateBytes: kib * KIB + 1 })).rejects.toMatchObject(RULES_FAILED)

      expect((await match.get()).stateJson).toHaveLength(kib * KIB)
      expect(errors).toMatchObject([{ error: expect.stringContaining(remedy) }])
    },
  )

  it.each([
    [undefined, 16, "raise the queue's max_state_kib, which allows a view of up to 64 KiB"],
    [40, 40, "raise the queue's max_state_kib, which allows a view of up to 64 KiB"],
    [64, 64, 'max_state_kib cannot allow a larger view, so make it smaller'],
    [128, 64, 'max_state_kib cannot allow a larger view, so make it smaller'],
  ])(
    '[RULES-1920] of %s allows a view of %d KiB, and explains a larger one',
    async (setting, kib, remedy) => {
      const { match, errors, connect, advance } = await playWith(setting)
      const socket = connect('ann')
      await match.move('ann', { viewBytes: kib * KIB })
      await advance(100)
      expect(socket.latest()).toMatchObject({ match: { state: stringOfBytes(kib * KIB) } })
      expect(errors).toEqual([])

      await match.move('ann', { viewBytes: kib * KIB + 1 })
      await advance(100)
      expect(errors).toMatchObject([{ step: 'view', error: expect.stringContaining(remedy) }])
    },
  )

  it('[RULES-1920] leaves a result at 16 KiB', async () => {
    const { match } = await playWith(128)
    await expect(match.move('ann', { resultBytes: 16 * KIB + 1 })).rejects.toMatchObject(RULES_FAILED)
    await match.move('ann', { resultBytes: 16 * KIB })
  })

  it('[RULES-1921] sends each state to a player on another server, although its row is too large for the mesh', async () => {
    const { match, connectToMain, advance, discards, errors } = await playWith(128)
    const socket = connectToMain('bob')
    for (const viewBytes of [64 * KIB, 63 * KIB]) {
      await match.move('ann', { stateBytes: 128 * KIB, viewBytes })
      await advance(100)
      expect(socket.latest()).toMatchObject({ match: { state: stringOfBytes(viewBytes) } })
    }
    expect([discards, errors]).toEqual([[], []])
  })
})

describe('a change of max_state_kib', () => {
  const LARGE = { stateBytes: 100 * KIB, viewBytes: 50 * KIB }
  const LARGE_VIEW = { status: 200, body: { state: stringOfBytes(LARGE.viewBytes) } }
  const FAILED = { status: 500, body: RULES_FAILED }

  const move = (server: DeployedServer, match: string, sizes: Sizes) =>
    server.send(`POST ${match}/moves`, { user_id: 'ann', state_version: 0, move: sizes })

  /** One server has the default limit, and the other one has the maximum. */
  async function mixedServers() {
    const deployment = new Deployment()
    const low = await deployment.start('low', queueWith())
    const high = await deployment.start('high', queueWith(128))
    await deployment.advance(6_000)
    return { deployment, low, high }
  }

  it('[UPG-1922] to a lower value lets a running match continue to its end', async () => {
    const { deployment, low, high } = await mixedServers()
    const match = await high.startMatch()
    await high.stop()

    expect(await move(low, match, { ...LARGE, timerInMs: 1_000 })).toMatchObject(LARGE_VIEW)
    await deployment.advance(2_000)
    expect(await low.send(`GET ${match}?user_id=bob`)).toMatchObject({ body: { state_version: 3 } })
    expect(await low.send(`GET ${match}/public`)).toMatchObject(LARGE_VIEW)

    await move(low, match, { ...LARGE, resultBytes: 10 })
    expect(await low.send(`GET ${match}?user_id=bob`)).toMatchObject({
      body: { ...LARGE_VIEW.body, status: 'ended' },
    })
  })

  it('[UPG-1922] to a lower value applies to new matches', async () => {
    const { low } = await mixedServers()
    expect(await move(low, await low.startMatch(), LARGE)).toMatchObject(FAILED)
  })

  it('[UPG-1922] to a higher value applies to a running match, and then also on the old servers', async () => {
    const { low, high } = await mixedServers()
    const match = await low.startMatch()
    expect(await move(high, match, LARGE)).toMatchObject(LARGE_VIEW)

    expect(await low.send(`GET ${match}?user_id=bob`)).toMatchObject(LARGE_VIEW)
    expect(await move(low, match, LARGE)).toMatchObject(LARGE_VIEW)
  })

  it('[UPG-1922] to a higher value shows a view that was too large, without another move', async () => {
    const { low, high } = await mixedServers()
    const match = await low.startMatch()
    await move(low, match, { viewBytes: LARGE.viewBytes })
    expect(await low.send(`GET ${match}?user_id=bob`)).not.toMatchObject(LARGE_VIEW)

    expect(await high.send(`GET ${match}?user_id=bob`)).toMatchObject(LARGE_VIEW)
    expect(await high.send(`GET ${match}/public`)).toMatchObject(LARGE_VIEW)
  })
})
