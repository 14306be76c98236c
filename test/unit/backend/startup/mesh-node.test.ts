import { setImmediate as tick } from 'node:timers/promises'
import { describe, expect, it, jest } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import { createNode } from '#src/mesh/sdk/create-node.ts'
import { NodeFullError } from '#src/mesh/sdk/errors.ts'
import { GossipNode } from '#src/mesh/sdk/gossip-node.ts'
import type { QueryHandler } from '#src/mesh/sdk/queries.ts'
import { MemoryHub } from '#src/mesh/transport/memory.ts'
import { type Transport, Traffic, type TransportHandler } from '#src/mesh/transport/transport.ts'
import { encodeFrame } from '#src/mesh/wire/frame.ts'
import type { ServerDescriptor } from '#src/backend/regions/discovery/server-registry.ts'
import { openMeshNode } from '#src/backend/startup/mesh-node.ts'

const HOUR_MS = 3_600_000
const ADDRESS = '10.0.0.1:1'
const PEER = { name: 'peer', address: '10.0.0.2:1', generation: 1, incarnation: 0, status: 'alive' } as const

/** Timers on virtual time. */
class Clock {
  readonly #armed = new Set<{ readonly atMs: number; readonly fire: () => void }>()
  nowMs = 0

  readonly arm = (ms: number, fire: () => void) => {
    const timer = { atMs: this.nowMs + ms, fire }
    this.#armed.add(timer)
    return () => void this.#armed.delete(timer)
  }

  play(ms: number): void {
    const expiresAtMs = this.nowMs + ms
    for (;;) {
      const [next] = [...this.#armed].toSorted((a, b) => a.atMs - b.atMs)
      if (!next || next.atMs > expiresAtMs) break
      this.#armed.delete(next)
      this.nowMs = next.atMs
      next.fire()
    }
    this.nowMs = expiresAtMs
  }
}

describe('the mesh node of a server', () => {
  it('[REG-3] reports a failed mesh member once', async () => {
    const clock = new Clock()
    const changes: string[] = []
    let handler: TransportHandler | undefined
    const transport: Transport = {
      address: ADDRESS,
      counts: new Traffic().snapshot({ links: 0, queuedFrames: 0 }),
      listen: async (own) => void (handler = own),
      send: () => {},
      drop: () => {},
      close: () => Promise.resolve(),
    }
    await openMeshNode({
      addresses: { listen: ADDRESS, advertise: ADDRESS },
      httpPort: 80,
      reportDiscard: () => {},
      log: silentLogger,
      events: {
        onMemberChange: ({ status }) => changes.push(status),
        onProbeResponse: () => {},
        onBroadcast: () => {},
        onMessage: () => {},
        onQueuesQuery: () => ({}),
        onStop: () => {},
      },
      overrides: {
        transport,
        timers: { monotonicNowMs: () => clock.nowMs, arm: clock.arm },
        wallMs: () => clock.nowMs,
      },
    })
    const join = { type: 'join', cluster: 'gamemesh-servers', oldestVersion: 1, newestVersion: 1 } as const
    handler?.onFrame(PEER.address, encodeFrame({ ...join, row: PEER, seedAddress: '' }, 1))
    clock.play(HOUR_MS + 60_000)
    expect(changes).toEqual(['alive', 'suspect', 'dead'])
  })

  async function openWithPeer(view: QueryHandler) {
    const hub = new MemoryHub()
    const clock = new Clock()
    const timers = { monotonicNowMs: () => clock.nowMs, arm: clock.arm }
    const mesh = await openMeshNode({
      addresses: { listen: ADDRESS, advertise: ADDRESS },
      httpPort: 80,
      reportDiscard: () => {},
      log: silentLogger,
      events: {
        onMemberChange: () => {},
        onProbeResponse: () => {},
        onBroadcast: () => {},
        onMessage: () => {},
        onQueuesQuery: () => ({}),
        onStop: () => {},
      },
      overrides: { transport: hub.transport(ADDRESS), timers },
    })
    const options = { name: PEER.name, cluster: 'gamemesh-servers' }
    const peer = await createNode(options, { transport: hub.transport(PEER.address), timers })
    peer.respond('views', view)
    await peer.join([ADDRESS])
    return { mesh, clock, hub, peer }
  }

  it('[MESH-2101] does not retry the address of a server that has left', async () => {
    const { mesh, clock, hub, peer } = await openWithPeer(() => ({}))
    const play = async (ms: number) => {
      for (let playedMs = 0; playedMs < ms; playedMs += 500) {
        clock.play(500)
        await tick()
      }
    }
    await mesh.join([PEER.address])
    await Promise.all([peer.close({ leave: true }), play(5_000)])

    const onFrame = jest.fn()
    await hub.transport(PEER.address).listen({ onFrame, onUnreachable() {}, onFault() {}, onError() {} })
    await play(60_000)
    expect(onFrame).not.toHaveBeenCalled()
  })

  it('[MESH-2844] closes in 500 ms of virtual time, even if no peer confirms its last broadcast', async () => {
    const { mesh, clock, peer } = await openWithPeer(() => ({}))
    await peer.close()
    mesh.broadcast('last changes')

    const onClosed = jest.fn()
    void mesh.close().then(onClosed)
    while (clock.nowMs < 500) {
      clock.play(50)
      await tick()
    }
    await tick()
    expect(onClosed).toHaveBeenCalled()
  })

  it('[MESH-2849] does not throw if its descriptor does not fit', async () => {
    const { mesh } = await openWithPeer(() => ({}))
    const spy = jest.spyOn(GossipNode.prototype, 'describe').mockImplementationOnce(() => {
      throw new NodeFullError('the node is full')
    })
    expect(() => mesh.describe({} as ServerDescriptor)).not.toThrow()
    expect(spy).toHaveBeenCalled()
    spy.mockRestore()
  })

  it('[CON-7] treats a malformed view from a member as no response', async () => {
    const { mesh } = await openWithPeer(() => null)
    expect(await mesh.queryViews()).toContainEqual({ name: PEER.name, members: {} })
  })

  it('[UPG-31] leaves an unknown status out of a view', async () => {
    const { mesh } = await openWithPeer(() => ({ peer: 'alive', other: 'paused' }))
    const views = await mesh.queryViews()
    expect(views.find(({ name }) => name === PEER.name)?.members).toEqual({ peer: 'alive' })
  })

  it('[CLIENT-2] pings the given members, and waits at most 1 s', async () => {
    let isFrozen = false
    const { mesh, clock } = await openWithPeer(() => (isFrozen ? new Promise(() => {}) : {}))
    expect([await mesh.ping(['gone', PEER.name]), await mesh.ping(['gone'])]).toEqual([true, false])
    isFrozen = true
    const ping = mesh.ping([PEER.name])
    clock.play(1_000)
    expect(await ping).toBe(false)
  })
})
