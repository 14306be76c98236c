import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createVerifier } from 'fast-jwt'
import { ClusterCredentials } from '#src/backend/auth/cluster-credentials.ts'
import { GuestTokens } from '#src/backend/auth/guest-tokens.ts'
import { TokenStore } from '#src/backend/auth/token-store.ts'
import { readQueueFile } from '#src/backend/config/queue-file.ts'
import { variables } from '#src/backend/config/variables.ts'
import { BUSY_MESSAGE, CLOSE } from '#src/backend/live/protocol.ts'
import { joinToken, serverToken } from '#src/backend/matches/hosting/tokens.ts'
import { createCode, lobbyMatchId } from '#src/backend/matches/lobbies/codes.ts'
import { rematchId } from '#src/backend/matches/lobbies/rematch.ts'
import { ASYNC_POLICY, LIVE_POLICY } from '#src/backend/matches/policy.ts'
import { addReminder, topicName } from '#src/backend/matches/reminders/reminders.ts'
import { drawRandom } from '#src/backend/matches/rules/calls.ts'
import { nextRetryMs } from '#src/backend/matches/webhooks/retries.ts'
import { selectMatcher } from '#src/backend/matchmaking/offers.ts'
import { toParty } from '#src/backend/matchmaking/ticket.ts'
import { poolKey } from '#src/backend/matchmaking/waiting-lobby.ts'
import { hashId } from '#src/backend/players/player-row.ts'
import type { MeshMember } from '#src/backend/regions/discovery/mesh-port.ts'
import { assignee } from '#src/backend/regions/failover/region-health.ts'
import { sessionIdForKey } from '#src/backend/sessions/session.ts'
import { markerKey } from '#src/backend/storage/cassandra/deletion/session-deleter.ts'
import { shardFor } from '#src/backend/storage/cassandra/players/table-port.ts'
import { bucketFor } from '#src/backend/storage/cassandra/sessions/active-list.ts'
import { fnv1a } from '#src/base/rng.ts'
import { HashRing } from '#src/mesh/membership/hash-ring.ts'
import { DigestSum } from '#src/mesh/state/digest-sum.ts'
import { renewableKeys } from '#src/mesh/transport/tls-psk.ts'
import { hash32 } from '#src/mesh/wire/hash32.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { MemoryValues } from '#support/memory-values.ts'

// The fixtures hold the results for these inputs, so never change an input. Add a vector instead.
const KEY = 'this key is for tests only, not for servers'
const SECRET = 'this secret is for tests only'
const SECRETS = { current: Buffer.from(SECRET), accepted: [Buffer.from(SECRET)] }
const ID = '5d0c7a1e-93b4-4f6a-8c2d-0e1f2a3b4c5d'
const NOW_MS = 1_700_000_000_000
const USER_ID = 'Zoë 🎲'
/** A function with few possible results needs several inputs, or a change could go unnoticed. */
const NAMES = ['ann', 'bob', 'cat', 'dan', 'eve', 'fay', 'gus', USER_ID]
const SERVERS = ['http://10.0.0.1:8080', 'http://10.0.0.2:8080', 'http://10.0.0.3:8080']

/** Computes the values on which two versions must agree. `gameFolder` has a fixture's queue file and rules. */
export async function computeVectors(gameFolder: string): Promise<object> {
  const vectors = {
    tokens: await tokens(),
    ids: ids(),
    partitions: await partitions(),
    assignments: assignments(gameFolder),
    mesh: mesh(),
    socket: { closeCodes: CLOSE, busy: JSON.parse(BUSY_MESSAGE) },
  }
  return JSON.parse(JSON.stringify(vectors))
}

async function tokens() {
  const credentials = new ClusterCredentials(SECRETS)
  const values = new MemoryValues()
  const store = new TokenStore(values, async () => SECRETS, { ...systemRuntime(), wallNowMs: () => NOW_MS })
  const operator = await store.issue({ role: 'operator', name: 'ann', lifetimeMs: 60_000 })
  const backend = await store.issue({ role: 'game-server', name: 'backend' })
  const guests = new GuestTokens({
    secret: KEY,
    audience: 'game',
    issuer: 'studio',
    wallNowMs: () => NOW_MS,
    newId: () => ID,
  })

  return {
    guestClaims: createVerifier({ key: KEY, clockTimestamp: NOW_MS })(guests.create().token),
    server: serverToken(KEY, ID, SECRET, 2),
    join: joinToken(SECRET, 2, USER_ID),
    register: credentials.issue('register', 'eu'),
    forward: credentials.issue('forward', 'eu'),
    temporary: credentials.issueTemporary('reader', 'cli', NOW_MS),
    operator: operator.bearerToken,
    backend: backend.bearerToken,
    list: JSON.parse((await values.read('tokens')) ?? ''),
  }
}

function ids() {
  return {
    session: sessionIdForKey(USER_ID, 'key'),
    lobbyCode: createCode(ID),
    lobby: lobbyMatchId(KEY, 'K7Q2-9XMA'),
    rematch: rematchId(ID),
    waitingLobby: poolKey({ queue: 'daily', pool: 'ranked' }),
    party: toParty([USER_ID, 'ann']),
    playerHash: hashId(USER_ID),
    excludedPlayer: fnv1a(USER_ID),
    deletedSession: markerKey({ userId: USER_ID, sessionId: ID }),
    randomNumbers: [0, 1].map((index) => drawRandom({ secret: SECRET, eventNumber: 7, stream: ' a' }, index)),
  }
}

async function partitions() {
  const reminders: string[] = []
  const store = {
    async putEntry(table: string, partition: string, { key }: { key: string }) {
      reminders.push(`${table}/${partition}/${key}`)
    },
  }
  const deadline = systemRuntime().deadline(60_000)
  for (const [version, matchId] of NAMES.entries())
    await addReminder(store, { topic: 'duel', matchId, dueAtMs: NOW_MS, version }, deadline)
  deadline.dispose()

  return {
    ranking: NAMES.map(shardFor),
    activeSessions: NAMES.map((sessionId) => bucketFor({ sessionId, region: 'eu', startedAtMs: NOW_MS })),
    reminders,
    reminderTopics: [
      topicName('duel', LIVE_POLICY, 'deadlines'),
      topicName('duel', ASYNC_POLICY, 'deadlines'),
      topicName('duel', ASYNC_POLICY, 'webhooks'),
    ],
    webhookRetry: nextRetryMs(ID, NOW_MS, NOW_MS + 60_000),
  }
}

function assignments(gameFolder: string) {
  const { queues, errors } = readQueueFile(gameFolder)
  if (errors.length > 0) return errors

  const queueDigests = Object.fromEntries([...queues].map(([name, { digest }]) => [name, digest]))
  const matcherOf = (name: string) => {
    const descriptor = { role: 'regional', queueDigests: { [name]: 'digest' } }
    const members = SERVERS.map((server) => ({ name: server, status: 'alive', descriptor }) as MeshMember)
    return selectMatcher({ name, digest: 'digest' }, members)?.name
  }
  const leases = SERVERS.map((name) => ({ name }))

  return {
    queueDigests,
    matchers: NAMES.map(matcherOf),
    regionLeaders: NAMES.map((region) => assignee(region, leases)?.name),
  }
}

/** `test/unit/mesh/wire/golden.test.ts` has the frames. */
function mesh() {
  const { psk, identity } = renewableKeys('gamemesh', SECRETS).current()
  const ring = new HashRing(SERVERS)
  const digest = new DigestSum()
  digest.set(USER_ID, { generation: NOW_MS, incarnation: 3, status: 'suspect' }, undefined)

  return {
    key: psk.toString('hex'),
    identity,
    nameHash: hash32(USER_ID),
    ring: NAMES.map((key) => ring.nodeOf(key)),
    digest: digest.hash,
  }
}

/** Lists the names that operators have in their configuration. */
export function listNames(): Record<string, readonly string[]> {
  return { settings: Object.keys(variables).sort(), queueSettings: queueSettings().sort() }
}

/** The error for an unknown setting lists the known ones. */
function queueSettings(): string[] {
  const folder = mkdtempSync(join(tmpdir(), 'gamemesh-names-'))
  writeFileSync(join(folder, 'queues.json'), '{"duel":{"teams":2,"team_size":1,"?":1}}')
  const [error = ''] = readQueueFile(folder).errors
  rmSync(folder, { recursive: true })

  const [, names] = /; use (.+)/.exec(error) ?? []
  if (!names) throw new Error(`cannot find the queue settings in: ${error}`)
  return names.split(', ')
}
