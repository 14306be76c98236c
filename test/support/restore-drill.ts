import { expect } from '@jest/globals'
import { createSigner } from 'fast-jwt'
import type { AllocationRequest } from '#src/backend/matches/ports.ts'
import { connect } from '#src/client/index.ts'
import type { InProcessCluster, Settings } from './cluster.ts'
import { eventually } from './eventually.ts'
import { startStudioServer, WEBHOOK_ENV } from './studio-server.ts'

const PLAYER_KEY = 'the secret of the login service 01'
const DUEL = { teams: 2, team_size: 1, latency_ms: [60_000, 60_000] }

interface Procedure<T> {
  /** Runs while the server is running. `rehearseRestore` returns its result. */
  backUp(): Promise<T>
  /** Runs while the server is stopped. Returns the settings that select the restored store. */
  restore(): Promise<Settings>
}

/** Restores a protected server in the middle of two matches, and checks what the players and the studio experience. */
export async function rehearseRestore<T>(cluster: InProcessCluster, procedure: Procedure<T>): Promise<T> {
  await using cleanup = new AsyncDisposableStack()
  const studio = await startStudio(cleanup)
  const settings = { ...WEBHOOK_ENV, PLAYER_KEY, AUTH: 'required', MATCH_QUEUES: studio.queues }
  const server = await cluster.addServer(settings)
  const play = (userId: string, queue: string) => startMatch(cleanup, server.url, userId, queue)

  const players = await Promise.all([
    play('ann', 'duel'),
    play('bob', 'duel'),
    play('cat', 'arena'),
    play('dan', 'arena'),
  ])
  const [{ match }] = players
  await match.update(() => 'kept')
  const backup = await procedure.backUp()

  await match.update(() => 'lost')
  await match.end('ann won')
  await eventually('the first result arrives', () => studio.webhookIds.has('ann won'))
  expect(await studio.save(server.url, 0)).toMatchObject({ state_version: 1 })

  await server.close()
  const restored = await procedure.restore()
  await expect(cluster.addServer(restored)).rejects.toThrow('this cluster requires authentication')
  await cluster.addServer({ ...settings, ...restored, PORT: String(server.port) })

  expect(await studio.save(server.url, 1)).toMatchObject({ state_version: 2 })
  for (const { endReason } of players) expect(await eventually('the client ends', endReason)).toBe('restored')

  const { match: resumed } = await play('bob', 'duel')
  expect([resumed.id, resumed.state]).toEqual([match.id, 'kept'])
  await resumed.end('bob won')
  const secondId = await eventually('the second result arrives', () => studio.webhookIds.get('bob won'))
  expect(secondId).not.toBe(studio.webhookIds.get('ann won'))
  return backup
}

async function startMatch(cleanup: AsyncDisposableStack, url: string, userId: string, queue: string) {
  const token = createSigner({ key: PLAYER_KEY })({ sub: userId, exp: 4_000_000_000 })
  const session = await (await connect(url, { token })).start(userId)
  cleanup.defer(() => session.disconnect())

  let endReason: string | undefined
  session.on('ended', ({ reason }) => (endReason = reason))
  await new Promise((resolve) => session.on('connection', resolve))
  return { match: await session.play(queue), endReason: () => endReason }
}

async function startStudio(cleanup: AsyncDisposableStack) {
  let allocation: AllocationRequest
  const allocator = await startStudioServer((request: AllocationRequest, response) => {
    allocation = request
    response.end('{"server":{}}')
  })
  cleanup.use(allocator)

  const webhookIds = new Map<string, unknown>()
  const receiver = await startStudioServer(({ data }: { data: { result: string } }, response) => {
    webhookIds.set(data.result, response.req.headers['webhook-id'])
    response.end()
  })
  cleanup.use(receiver)

  return {
    queues: { duel: { ...DUEL, webhook: receiver.url }, arena: { ...DUEL, allocator: allocator.url } },
    /** Maps each result to its `webhook-id`. */
    webhookIds,
    /** Saves a state as the game server of the arena match. */
    async save(url: string, stateVersion: number): Promise<unknown> {
      const response = await fetch(`${url}/game/matches/${allocation.match_id}/state`, {
        method: 'PUT',
        headers: { authorization: `Bearer ${allocation.server_token}`, 'content-type': 'application/json' },
        body: JSON.stringify({ state_version: stateVersion, state: {} }),
      })
      return response.json()
    },
  }
}
