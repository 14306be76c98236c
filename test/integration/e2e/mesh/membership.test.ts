import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from '@jest/globals'
import {
  AddressInUseError,
  JoinError,
  NodeClosedError,
  createNode,
  lanConfig,
  localConfig,
  wanConfig,
} from '#src/mesh/sdk/index.ts'
import { systemTimers } from '#src/mesh/transport/host.ts'
import { eventually } from '#support/eventually.ts'
import { listenOn } from '#support/e2e/gamemesh-process.ts'
import { agreed, live, nextEvent, nodes, nth, until } from './nodes.ts'

const { start, mesh } = nodes()
const folder = mkdtempSync(join(tmpdir(), 'gamemesh-sdk-'))
afterAll(() => rmSync(folder, { recursive: true }))

const SECRET = 'one secret for all of the cluster'

/** Returns a local address that nothing is listening on. */
async function freeAddress(): Promise<string> {
  const server = createServer()
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const bound = server.address()
  await new Promise((resolve) => server.close(resolve))
  return `127.0.0.1:${typeof bound === 'object' ? bound?.port : 0}`
}

describe('joining', () => {
  it('[MESH-1] returns the number of seeds that accepted the node, excluding the node itself', async () => {
    const [a, b, c] = await Promise.all([start('a'), start('b'), start('c')])
    expect(await a.join([a.address])).toBe(0)
    expect(await b.join([a.address, b.address])).toBe(1)
    expect(await c.join([a.address, b.address, c.address])).toBe(2)
    await Promise.all([a, b, c].map((node) => until(node, () => live(node) === 3)))
  })

  it('[MESH-1] succeeds through the second seed if the first is unreachable', async () => {
    const a = await start('a')
    const b = await start('b')
    expect(await b.join([await freeAddress(), a.address])).toBe(1)
  })

  it('[MESH-1] works when the seed is dialed under a different name than it advertises', async () => {
    const a = await start('a')
    const b = await start('b')
    expect(await b.join([a.address.replace('127.0.0.1', 'localhost')])).toBe(1)
    await until(a, () => live(a) === 2)
  })

  it('[MESH-1] fails with a reason for each seed if none responds in time', async () => {
    const node = await start('a')
    const address = await freeAddress()
    const error = await node.join([address], { timeoutMs: 300 }).catch((cause: unknown) => cause)
    expect(error).toBeInstanceOf(JoinError)
    expect(error).toMatchObject({ code: 'no_seed_responded', failures: [{ address }] })
    expect(String(error)).toContain('ECONNREFUSED')
  })

  it('[MESH-1] retries until a seed is available if keepTrying is set', async () => {
    const address = await freeAddress()
    const b = await start('b')
    const joined = b.join([address], { keepTrying: true, timeoutMs: 1 })
    await start('a', { listen: address })
    expect(await joined).toBe(1)
  })

  it('[MESH-2] fails with the reason for a duplicate name, wrong cluster or wrong secret', async () => {
    const a = await start('a')
    const again = await start('a')
    await expect(again.join([a.address])).rejects.toMatchObject({ code: 'name_taken' })
    await expect(again.join([a.address.replace('127.0.0.1', 'localhost')])).rejects.toMatchObject({
      code: 'name_taken',
    })
    const stranger = await start('s', { cluster: 'another' })
    await expect(stranger.join([a.address])).rejects.toMatchObject({ code: 'other_cluster' })
    const safe = await start('safe', { secret: SECRET })
    const wrong = await start('wrong', { secret: `not ${SECRET}` })
    await expect(wrong.join([safe.address], { timeoutMs: 600_000 })).rejects.toMatchObject({
      code: 'wrong_secret',
    })
    const friend = await start('friend', { secret: SECRET })
    expect(await friend.join([safe.address])).toBe(1)
  })

  it('[MESH-1] works through any member after the original seed is gone', async () => {
    const [seed, b, c] = await mesh('seed', 'b', 'c')
    await seed?.close()
    const d = await start('d')
    await d.join([b?.address ?? ''])
    await until(d, () => live(d) === 3)
    await until(nth([c ?? d], 0), () => c?.members().some(({ name }) => name === 'd') ?? false)
  })

  it('[MESH-1] eventually yields round-trip times and phi values for the other members', async () => {
    const all = await mesh('a', 'b')
    const a = nth(all, 0)
    await until(a, () => a.roundTripMs('b') !== undefined)
    expect(a.roundTripMs('b')).toBeGreaterThan(0)
    expect(a.phi('b')).toBeGreaterThanOrEqual(0)
    expect(a.stats()).toMatchObject({ name: 'a', members: { alive: 2, dead: 0 }, transport: { links: 1 } })
  })
})

describe('certificates', () => {
  it('[MESH-2] admit nodes signed by the same CA, and can be reloaded', async () => {
    const certificates = new URL('../../../support/certificates/', import.meta.url)
    for (const part of ['one.pem', 'one-key.pem', 'foreign.pem', 'foreign-key.pem', 'authority.pem'])
      copyFileSync(new URL(part, certificates), join(folder, part))
    const files = (name: string) => {
      const keyFile = join(folder, `${name}-key.pem`)
      return { keyFile, certFile: join(folder, `${name}.pem`), caFile: join(folder, 'authority.pem') }
    }
    const [a, b, foreign] = await Promise.all([
      start('a', { tls: files('one') }),
      start('b', { tls: files('one') }),
      start('foreign', { tls: files('foreign') }),
    ])
    expect(await b.join([a.address])).toBe(1)
    await expect(foreign.join([a.address], { timeoutMs: 2_000 })).rejects.toBeInstanceOf(JoinError)
    expect(await a.reloadCertificates()).toEqual({ ok: true })
    writeFileSync(join(folder, 'one.pem'), 'no certificate')
    expect(await a.reloadCertificates()).toMatchObject({
      ok: false,
      reason: expect.stringContaining('one.pem'),
    })
    expect(await (await start('plain')).reloadCertificates()).toMatchObject({ ok: false })
  })
})

describe('creating a node', () => {
  it('fails if the port is in use or the name is invalid', async () => {
    const server = await listenOn(0)
    const bound = server.address()
    const listen = `127.0.0.1:${typeof bound === 'object' ? bound?.port : 0}`
    await expect(createNode({ name: 'a', listen })).rejects.toBeInstanceOf(AddressInUseError)
    await expect(createNode({ name: 'a', listen })).rejects.toThrow(`${listen} is in use`)
    await new Promise((resolve) => server.close(resolve))
    await expect(createNode({ name: 'two words' })).rejects.toThrow(/printable ASCII/)
    await expect(createNode({ name: '' })).rejects.toThrow(/printable ASCII/)
    await expect(createNode({ name: 'a', secret: 'short' })).rejects.toThrow(/at least/)
    await expect(createNode({ name: 'a', listen: '127.0.0.1:0', networkType: 'PRIVATE' })).rejects.toThrow(
      /PRIVATE/,
    )
  })

  it('accepts the local, LAN and WAN configurations', async () => {
    const options = { name: 'a', listen: '127.0.0.1:0' }
    const made = await Promise.all(
      [localConfig, lanConfig, wanConfig].map((config) => createNode(config(options))),
    )
    await Promise.all(made.map((node) => node.close()))
    expect([localConfig, lanConfig, wanConfig].map((config) => config({ name: 'a' }).preset)).toEqual([
      'local',
      'lan',
      'wan',
    ])
  })
})

describe('a restarted node', () => {
  it('[MESH-15] has a higher generation than before, even if the clock went backward', async () => {
    const dataDir = join(folder, 'later')
    const a = await createNode({ name: 'a', dataDir })
    const saved = Number(readFileSync(join(dataDir, 'generation'), 'utf8'))
    expect(a.generation).toBe(saved)
    await a.close()
    const b = await createNode({ name: 'a', dataDir }, { wallMs: () => 1_000 })
    expect(b.generation).toBe(saved + 1)
    await b.close()
  })

  it('[MESH-15] replaces an outdated generation with a higher one and republishes its values', async () => {
    const seed = await start('seed')
    const dataDir = join(folder, 'lost')
    const first = await start('a', { dataDir })
    await first.join([seed.address])
    const { address, generation } = first
    await first.close()
    writeFileSync(join(dataDir, 'generation'), '7\n')
    const again = await createNode(
      { name: 'a', dataDir, listen: address, metadata: { zone: 'z' } },
      { wallMs: () => 1 },
    )
    try {
      again.set('said', 'before')
      expect(again.generation).toBe(8)
      expect(await again.join([seed.address])).toBe(1)
      expect(again.generation).toBe(generation + 1)
      expect(Number(readFileSync(join(dataDir, 'generation'), 'utf8'))).toBe(generation + 1)
      await until(seed, () => seed.get('said') === 'before')
      await until(seed, () =>
        seed.members().some(({ name, metadata }) => name === 'a' && metadata['zone'] === 'z'),
      )
    } finally {
      await again.close()
    }
  })

  it('[MESH-15] moves to a higher generation when a member reports a newer one', async () => {
    const seed = await start('seed')
    const dataDir = join(folder, 'lost-too')
    const first = await start('a', { dataDir })
    await first.join([seed.address])
    const { address, generation } = first
    await first.close()
    writeFileSync(join(dataDir, 'generation'), '7\n')
    const again = await createNode({ name: 'a', dataDir, listen: address }, { wallMs: () => 1 })
    try {
      const between = await start('between')
      await between.join([again.address])
      await between.join([seed.address])
      const ended = nextEvent(again, 'closed')
      const restarted = until(again, () => again.generation > generation).then(() => 'restarted')
      expect(await Promise.race([ended, restarted])).toBe('restarted')
    } finally {
      await again.close()
    }
  })
})

describe('a closing node', () => {
  it('[SDK-20] notifies the other members that it is leaving and settles pending promises', async () => {
    const all = await mesh('a', 'b')
    const [a, b] = [nth(all, 0), nth(all, 1)]
    const waiting = b.join([await freeAddress()], { keepTrying: true }).catch((error: unknown) => error)
    b.respond('never', () => new Promise(() => {}))
    const query = b.query('never', 1, { to: 'b', timeoutMs: 60_000 }).collect()
    const left = nextEvent(a, 'leave')
    const closed = nextEvent(b, 'closed')
    await Promise.all([b.close({ leave: true }), b.close()])
    await left
    await closed
    expect(await waiting).toBeInstanceOf(NodeClosedError)
    expect(await query).toEqual({ responses: [], silent: ['b'] })
    expect(() => b.set('key', 1)).toThrow(NodeClosedError)
    await expect(b.join([a.address])).rejects.toThrow(NodeClosedError)
    expect(b.members().length).toBeGreaterThan(0)
    expect(a.members().find(({ name }) => name === 'b')?.status).toBe('left')
  })

  it('[SDK-20] still delivers the updates that it made before closing', async () => {
    const all = await mesh('a', 'b')
    const [a, b] = [nth(all, 0), nth(all, 1)]
    const received = nextEvent(b, 'broadcast')
    const sent = a.broadcast('last words', 1)
    a.set('last', 1)
    await a.close()
    await sent
    await received
    await until(b, () => b.get('last') === 1)
  })

  it('[SDK-20] delivers its last update even if the timer for that update fires late', async () => {
    let delayMs = 0
    const arm: typeof systemTimers.arm = (ms, fire) => systemTimers.arm(ms + delayMs, fire)
    const [a, b] = [await start('a', {}, { timers: { ...systemTimers, arm } }), await start('b')]
    await b.join([a.address])
    await Promise.all([agreed(a), agreed(b)])
    // The first update is pushed immediately, and the second waits for a timer.
    delayMs = 60_000
    a.set('first', 1)
    a.set('last', 1)
    delayMs = 0
    await a.close()
    await eventually('b has the last update', () => b.get('last') === 1)
  })

  it('[SDK-20] stops when a process with a higher generation takes its name', async () => {
    const all = await mesh('a', 'b')
    const [a, b] = [nth(all, 0), nth(all, 1)]
    const duplicate = await start('a')
    const other = await start('c')
    await other.join([duplicate.address])
    const displaced = nextEvent(a, 'displaced')
    const closed = nextEvent(a, 'closed')
    // Merge the two meshes through members other than the two nodes that share the name.
    await other.join([b.address])
    await displaced
    await closed
    expect(() => a.set('key', 1)).toThrow(/displaced/)
  })
})
