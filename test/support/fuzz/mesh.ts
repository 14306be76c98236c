import assert from 'node:assert/strict'
import { connect } from 'node:net'
import { crc32 } from 'node:zlib'
import { bytesCodec } from '#src/mesh/crdt/codecs.ts'
import { LwwRegister } from '#src/mesh/crdt/lww.ts'
import { META_KEY } from '#src/mesh/sdk/node-event.ts'
import { encodeContribution } from '#src/mesh/shared/cell.ts'
import { lwwJson, type ValueType } from '#src/mesh/shared/value-types.ts'
import { type Hello, HelloReader } from '#src/mesh/transport/hello.ts'
import { encodeFrame } from '#src/mesh/wire/frame.ts'
import type { Entry, MemberRow, Message } from '#src/mesh/wire/messages.ts'
import { FRAMES_TYPE, FROM_HEADER, SKIPPED_PLAYERS_HEADER } from '#src/platform/http/headers.ts'
import { playerIdError } from '#src/backend/players/player.ts'
import { lastWriterForm, siblingsForm } from '#src/gossiper/player-form.ts'
import { freePorts } from '../ports.ts'
import { PLAYER } from './backend.ts'
import type { Suite, Target } from './harness.ts'
import { toJson, toParameter, toQuery } from './mutations.ts'
import { Processes } from './processes.ts'
import { assertSamePlayer, bodyOf, type Exact, isAccepted, parseExactly } from './properties.ts'

async function startMesh() {
  const processes = new Processes()
  const port = await freePorts(4)
  const gossiper = (at: number, flag: string) =>
    processes.start(at, ['gossiper', '--id=one', `--addr=127.0.0.1:${at}`, flag])
  const [node, delta, siblings, simulator] = await Promise.all([
    processes.start(port, [
      'node',
      '-mode=seed',
      '-name=one',
      `-nodeAddr=127.0.0.1:${port}`,
      '--cluster=fuzz',
    ]),
    gossiper(port + 1, '--delta'),
    gossiper(port + 2, '--conflicts=siblings'),
    processes.start(port + 3, ['sim', 'serve', '--port', String(port + 3)]),
  ])
  return Object.assign(processes, { port, node, delta, siblings, simulator })
}

type Mesh = Awaited<ReturnType<typeof startMesh>>

const VALUE = { items: [1] }
const STATE = { score: 7n, timestamp: 1n, metadata: '{"name":"ann"}' }

function exchange(server: 'delta' | 'siblings', player: object): Target<Mesh> {
  return async (mesh, mutate, id) => {
    const body = toJson(mutate({ [id]: player }))
    const response = await mesh[server]('POST /gossip', body)
    if (!isAccepted(response) || SKIPPED_PLAYERS_HEADER in response.headers) return false
    // With a mutated ID, a player from an earlier input may win the merge.
    const sent = parseExactly(body)[id]
    if (sent) assertSamePlayer(bodyOf(response)[id], sent)
    return true
  }
}

const MEMBER = {
  name: 'two',
  address: '127.0.0.1:1',
  generation: 1,
  incarnation: 0,
  status: 'alive',
} as const

/** A loopback address where nothing listens. */
function addressOf(id: string): string {
  const number = Number(id.slice(2))
  return `127.1.${(number >> 8) % 256}.${number % 256}:1`
}

/** Builds the frames that a member sends to join and to publish entries. */
function toFrames(cluster: string, row: MemberRow, entries: Entry[]): Buffer {
  const piece = {
    owner: row.name,
    generation: row.generation,
    from: 0,
    to: entries.length,
    collected: 0,
    entries,
  }
  const messages: Message[] = [
    { type: 'join', cluster, row, oldestVersion: 1, newestVersion: 1, seedAddress: '' },
    { type: 'delta', members: [], wants: [], more: false, pieces: [piece] },
  ]
  return Buffer.concat(messages.map((message) => encodeFrame(message, 1)))
}

function createEntry(key: string, type: ValueType<unknown>, bytes: Uint8Array): Entry {
  const contribution = encodeContribution({
    type,
    stamp: 1n,
    floor: 0n,
    content: { value: undefined, bytes },
  })
  return { key, version: 1, kind: 'value', type: type.id, bytes: contribution }
}

/** A value that the binary format cannot express is sent as JSON, which makes a corrupt frame. */
function playerFrames(json: string): Buffer {
  try {
    const { row, key, score, timestamp, metadata } = JSON.parse(json)
    const { type } = lastWriterForm
    const bytes = type.encode({ score: BigInt(score), timestamp: BigInt(timestamp), metadata })
    return toFrames('gossiper', row, [createEntry(`player/${key}`, type, bytes)])
  } catch {
    return Buffer.from(json)
  }
}

function createHello(id: string, address: string): Hello {
  return {
    oldestVersion: 1,
    newestVersion: 1,
    cluster: 'fuzz',
    address,
    dialable: false,
    instance: id,
    sequence: 1,
  }
}

const PING = encodeFrame({ type: 'ping', seq: 1, targetHash: 0, hash: { low: 0, high: 0 } }, 1)

/**
 * Sends a hello and frames to the mesh port.
 * A node responds to the frames if it accepts the hello, and disconnects otherwise.
 */
async function isGreeted(port: number, hello: unknown, frames: Uint8Array): Promise<boolean> {
  const body = Buffer.from(toJson(hello))
  const header = Buffer.from('GMHI......')
  header.writeUInt16BE(body.length, 4)
  header.writeUInt32BE(crc32(body), 6)
  const socket = connect(port, '127.0.0.1')
  socket.write(Buffer.concat([header, body, frames]))
  let received = Buffer.alloc(0)
  try {
    for await (const chunk of socket) {
      received = Buffer.concat([received, chunk])
      const reading = new HelloReader().push(received)
      if (reading.kind === 'hello' && reading.rest.length > 0) return true
    }
  } catch (error) {
    assert.equal((error as Exact).code, 'ECONNRESET')
  }
  return false
}

const simulation =
  (path: string): Target<Mesh> =>
  async ({ simulator }, mutate) => {
    const sample = {
      nodes: 8,
      fanout: 2,
      drop: 0.1,
      latency: '1ms',
      strategy: 'push',
      topology: 'full',
      seed: 1,
      origin: 0,
    }
    return isAccepted(await simulator(`GET ${path}?${toQuery(mutate(sample))}`))
  }

export const mesh: Suite<Mesh> = {
  name: 'mesh',
  start: startMesh,
  targets: {
    async 'PUT /keys/*key'({ node }, mutate, id) {
      const body = toJson(mutate(VALUE))
      if (!isAccepted(await node(`PUT /keys/${id}`, body))) return false
      assert.deepEqual(bodyOf(await node(`GET /keys/${id}`)).value, parseExactly(body))
      return true
    },
    async 'the name of a key'({ node }, mutate, id) {
      const key = toParameter(mutate(id))
      if (!isAccepted(await node(`PUT /keys/${key}`, toJson(id))))
        return isAccepted(await node(`GET /keys/${key}`))
      const { keys } = bodyOf(await node(`GET /keys?prefix=${key}`))
      assert.deepEqual(keys[0], { key: decodeURIComponent(key), value: id })
      return isAccepted(await node(`DELETE /keys/${key}`))
    },
    async 'PATCH /metadata'({ node }, mutate) {
      const body = toJson(mutate(VALUE))
      if (!isAccepted(await node('PATCH /metadata', body))) return false
      const { metadata } = bodyOf(await node('GET /members')).members.find((member: Exact) => member.self)
      assert.deepEqual(metadata, { ...metadata, ...parseExactly(body) })
      return true
    },
    'POST /broadcast': async ({ node }, mutate) =>
      isAccepted(await node('POST /broadcast', toJson(mutate({ name: 'news', payload: 1, ttl: 2 })))),
    async 'POST /query'({ node }, mutate) {
      const sample = { name: 'ping', payload: 1, to: ['one'], timeout_ms: 100 }
      return isAccepted(await node('POST /query', toJson(mutate(sample))))
    },
    'the hello of a node': ({ port }, mutate, id) =>
      isGreeted(port, mutate(createHello(id, addressOf(id))), PING),
    async 'a value and metadata from a node'({ port, node }, mutate, id) {
      const json = toJson(mutate(VALUE))
      const bytes = Buffer.from(json)
      const value = createEntry(
        id,
        lwwJson,
        new LwwRegister(bytesCodec, { nanos: 1n, node: 'two' }, bytes).encode(),
      )
      // The same member restarts for each input, which keeps the list of members short.
      const row = { ...MEMBER, generation: Number(id.slice(2)) }
      const frames = toFrames('fuzz', row, [
        value,
        { key: META_KEY, version: 2, kind: 'value', type: 0, bytes },
      ])
      assert(await isGreeted(port, createHello(id, row.address), frames))
      bodyOf(await node('GET /members'))
      const response = await node(`GET /keys/${id}`)
      if (!isAccepted(response)) return false
      assert.deepEqual(bodyOf(response).value, parseExactly(json))
      return true
    },
    'POST /gossip': exchange('delta', { ...PLAYER, timestamp: 1 }),
    'POST /gossip with siblings': exchange(
      'siblings',
      JSON.parse(siblingsForm.toJson(siblingsForm.write(undefined, 'two:1', STATE))),
    ),
    async 'POST /gossip with frames'({ delta }, mutate, id) {
      const row = { ...MEMBER, name: id, address: addressOf(id) }
      const frames = playerFrames(toJson(mutate({ row, key: id, ...STATE })))
      assert(
        isAccepted(
          await delta('POST /gossip', frames, { 'content-type': FRAMES_TYPE, [FROM_HEADER]: row.address }),
        ),
      )
      const ids = Object.keys(JSON.parse((await delta('GET /state')).body))
      // A peer rejects a whole request if one ID is invalid.
      assert.deepEqual(ids.filter(playerIdError), [])
      return ids.includes(id)
    },
    async 'GET /update'({ siblings }, mutate, id) {
      const query = toQuery(mutate({ playerId: id, ...PLAYER }))
      if (!isAccepted(await siblings(`GET /update?${query}`))) return false
      const { playerId, score = '', metadata = '{}' } = Object.fromEntries(new URLSearchParams(query))
      const stored = bodyOf(await siblings('GET /state'))[playerId ?? '']
      const sent = parseExactly(`{"score":${BigInt(score)},"metadata":${metadata}}`)
      assertSamePlayer(stored, query.includes('&metadata=') ? sent : { ...stored, score: sent.score })
      return true
    },
    'GET /leaderboard': async ({ delta }, mutate) =>
      isAccepted(await delta(`GET /leaderboard?${toQuery(mutate({ limit: 2 }))}`)),
    'GET /api/stats': simulation('/api/stats'),
    'GET /api/topology': simulation('/api/topology'),
  },
}
