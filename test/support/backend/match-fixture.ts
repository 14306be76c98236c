import { createSigner } from 'fast-jwt'
import supertest from 'supertest'
import { GUEST_CLAIM } from '#src/backend/auth/guest-tokens.ts'
import type { AllocationRequest } from '#src/backend/matches/ports.ts'
import type { MeshEvents } from '#src/backend/regions/discovery/mesh-port.ts'
import { parseRegistryRows } from '#src/backend/regions/discovery/server-registry.ts'
import type { ComposeDeps } from '#src/backend/wiring/deps.ts'
import type { MatchmakingPorts } from '#src/backend/wiring/matchmaking.ts'
import { clusterCredentials } from '../cluster-credentials.ts'
import { memoryMatchPorts, memoryMatchStore, testQueues } from '../memory-matches.ts'
import { directRules } from '../direct-rules.ts'
import * as secretRules from '../secret-rules.ts'
import { MESH_OF_ONE } from '../shared-store-servers.ts'
import { newMain } from './composed-main.ts'
import { bearer, JSON_HEADERS } from './api-fixture.ts'

const PLAYER_KEY = 'the secret of the login service 01'
const sign = createSigner({ key: PLAYER_KEY, algorithm: 'HS256', noTimestamp: true })

export const playerToken = (userId: string, claims = {}) =>
  sign({ ...claims, sub: userId, exp: 4_000_000_000 })
export const guestToken = (userId: string) => sign({ sub: userId, exp: 4_000_000_000, [GUEST_CLAIM]: true })
export const [ALICE, BOB, MALLORY] = [playerToken('alice'), playerToken('bob'), playerToken('mallory')]
export const OPERATOR = clusterCredentials().issue('operator', 'olga')
export const READER = clusterCredentials().issue('reader', 'rita')
export const GAME_SERVER = clusterCredentials().issue('game-server', 'arena')

export const QUEUES = testQueues(
  {},
  { name: 'trios', teamSize: 3, minPlayers: 6 },
  { name: 'ranked', ticketsBy: 'operator', allowsLobbies: false },
  { name: 'secrets', rules: directRules(secretRules) },
  { name: 'hosted', allocator: 'https://allocator.example' },
)

/** A running main server on virtual time, with the queues `duel`, `trios`, `ranked`, `secrets` and `hosted`. */
export function matchServer(
  cluster: 'protected' | 'open' = 'protected',
  ports: Partial<MatchmakingPorts> = {},
  deps: Partial<Omit<ComposeDeps, 'matchmaking' | 'openMesh'>> = {},
) {
  const allocations: AllocationRequest[] = []
  const allocate = async (_url: string, request: AllocationRequest) =>
    ({ kind: 'ready', server: { port: allocations.push(request) } }) as const
  const store = memoryMatchStore()
  let events: MeshEvents
  const server = newMain({}, cluster === 'protected' ? PLAYER_KEY : undefined, {
    matchmaking: memoryMatchPorts({ queues: QUEUES, store, allocator: { allocate }, ...ports }),
    registry: { read: async () => parseRegistryRows([]), renewLease: async () => {}, put: async () => {} },
    ...deps,
    openMesh: async (opened) => {
      events = opened
      return MESH_OF_ONE
    },
  })
  server.start()

  /** Sends a request such as `GET /health`. A string body is sent as is. */
  function send(token: string | undefined, line: string, body?: object | string) {
    const [method = '', path = ''] = line.split(' ')
    const request = supertest(server.app)[method.toLowerCase() as 'get'](path).set(bearer(token))
    if (body === undefined) return request
    return request.set(JSON_HEADERS).send(typeof body === 'string' ? body : JSON.stringify(body))
  }

  /** Matches alice with bob, and returns the path of their match. */
  async function startMatch(queue = 'duel'): Promise<string> {
    for (const userId of ['alice', 'bob'])
      await send(OPERATOR, `PUT /game/players/${userId}/ticket`, { queue }).expect(201)
    await server.advance(1_000)
    const { body } = await send(OPERATOR, 'GET /game/players/alice/ticket').expect(200)
    return `/game/matches/${body.match.match_id}`
  }

  return { ...server, store, meshEvents: () => events, allocations, send, startMatch }
}
