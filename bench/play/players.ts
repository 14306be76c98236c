// Players who use the real client and a token.
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import type { GameSession } from '../../src/client/index.ts'
import { type Settings, waitForRegions } from '../../test/support/cluster.ts'
import { freePorts } from '../../test/support/ports.ts'
import type { ServerProcess } from '../../test/support/server-process.ts'
import { QUEUES } from '../../test/support/load/deployment.ts'
import { startSession } from '../../test/support/load/population.ts'
import { PLAYER_KEY, playerToken } from '../load/timed-play/arena.ts'
import { type Cluster, inParallel } from '../../test/support/load/server-cluster.ts'
import type { View } from './rules.ts'
import { type Seat, Table } from './table.ts'

const CONCURRENCY = 16

export const GAME_SETTINGS = {
  PLAYER_KEY,
  SESSION_TTL_SECONDS: '300',
  MATCH_QUEUES: { cards: { ...QUEUES.duel, rules: join(import.meta.dirname, 'rules.ts') } },
}

/** Starts a regional server to which players connect directly. */
export async function addGameRegion(
  cluster: Cluster,
  main: ServerProcess,
  region: string,
  settings: Settings = {},
): Promise<ServerProcess> {
  const PORT = String(await freePorts(1))
  const server = await cluster.addRegion(main, region, {
    ...GAME_SETTINGS,
    PORT,
    PLAYER_URL: `http://127.0.0.1:${PORT}`,
    ...settings,
  })
  await waitForRegions(server.url, [region])
  return server
}

/** Starts a session for a new user ID. The stack disconnects it. */
export async function connectPlayer(
  { url, env }: ServerProcess,
  stack: Pick<DisposableStack, 'defer'>,
): Promise<GameSession> {
  const userId = randomUUID()
  const session = await startSession([url], userId, env['REGION'] ?? 'main', { token: playerToken(userId) })
  stack.defer(() => session.disconnect())
  return session
}

export async function startMatch(sessions: readonly GameSession[]): Promise<Table> {
  const pool = randomUUID().slice(0, 13)
  const takeSeat = async (session: GameSession): Promise<Seat> => {
    const match = await session.play<{ state: View }>('cards', { pool })
    return {
      send: (move) => match.move(move),
      onView: (listener) => match.on('change', ({ state }) => state && listener(state)),
    }
  }

  const inSeatOrder = sessions.toSorted((a, b) => (a.userId < b.userId ? -1 : 1))
  return new Table(await Promise.all(inSeatOrder.map(takeSeat)))
}

export async function createMany<T>(count: number, create: () => Promise<T>): Promise<T[]> {
  const created: T[] = []
  await inParallel(Array.from({ length: count }), async () => created.push(await create()), CONCURRENCY)
  return created
}
