import { beforeEach, describe, expect, it } from '@jest/globals'
import { EngineHost, MAX_WAITING_INPUTS } from '#src/mesh/transport/host.ts'
import { MemoryHub } from '#src/mesh/transport/memory.ts'
import type { TransportHandler } from '#src/mesh/transport/transport.ts'
import { FakeEngine, FakeTimers, type EchoCommand } from './fake-engine.ts'

const echo = (text: string): EchoCommand => ({ kind: 'echo', text })
const event = (text: string) => ({ kind: 'event', event: text }) as const
const send = (to: string, urgent: boolean, byte: number) =>
  ({ kind: 'send', to, bytes: Uint8Array.of(byte), urgent }) as const

describe('the engine host', () => {
  let turns: Array<() => void>
  let hub: MemoryHub
  let engine: FakeEngine
  let timers: FakeTimers
  let log: string[]
  let onEvent: (event: string) => void

  const inTurns = () => {
    for (let turn = turns.shift(); turn; turn = turns.shift()) turn()
  }
  const createHost = (address: string) =>
    new EngineHost<EchoCommand, string>({
      engine,
      transport: hub.transport(address),
      timers,
      onEvent: (one) => onEvent(one),
      onListenerError: (error) => log.push(`listener: ${String(error)}`),
      onBroken: (error) => log.push(`broken: ${String(error)}`),
      onLinkFault: (peer, reason) => log.push(`fault: ${peer} ${reason}`),
    })
  const started = async (address = 'a:1') => {
    const host = createHost(address)
    await host.start()
    return host
  }
  const listener = async (address: string) => {
    const transport = hub.transport(address)
    const handler: TransportHandler = {
      onFrame: (from, frame) => log.push(`${from}>${address} ${frame[0]}`),
      onUnreachable: () => {},
      onFault: () => {},
      onError: () => {},
    }
    await transport.listen(handler)
    return transport
  }

  beforeEach(() => {
    turns = []
    hub = new MemoryHub((run) => turns.push(run))
    engine = new FakeEngine()
    timers = new FakeTimers()
    log = []
    onEvent = (one) => log.push(one)
  })

  it('performs effects in the order that the engine returns them', async () => {
    const host = await started()
    await listener('b:1')
    engine.respond = () => [event('one'), send('b:1', false, 1), event('two'), send('b:1', true, 2)]
    expect(host.command(echo('x'))).toBe(true)
    expect(log).toEqual(['one', 'two'])
    inTurns()
    expect(log).toEqual(['one', 'two', 'a:1>b:1 2', 'a:1>b:1 1'])
  })

  it("closes a peer's link when the engine requests it", async () => {
    const host = await started()
    await listener('b:1')
    engine.respond = () => [send('b:1', false, 1), { kind: 'close', address: 'b:1', reason: 'test' }]
    host.command(echo('x'))
    inTurns()
    expect(log).toEqual([])
  })

  it('passes frames and unreachable addresses to the engine with the current time', async () => {
    const host = await started()
    const b = await listener('b:1')
    timers.nowMs = 5.5
    b.send('a:1', Uint8Array.of(7), 'bulk')
    engine.respond = (input) => (input.kind === 'frame' ? [send('nobody:1', true, 1)] : [])
    inTurns()
    expect(engine.inputs).toEqual([
      { kind: 'frame', from: 'b:1', bytes: Uint8Array.of(7) },
      { kind: 'unreachable', address: 'nobody:1' },
    ])
    expect(engine.times).toEqual([5.5, 5.5])
    expect(host.isRunning).toBe(true)
  })

  it("keeps one timer, set to the engine's next wake-up time", async () => {
    engine.wakeAtMs = 100
    const host = await started()
    expect(timers.armed.map(({ atMs }) => atMs)).toEqual([100])
    engine.wakeAtMs = 50
    host.command(echo('sooner'))
    expect(timers.armed.map(({ atMs }) => atMs)).toEqual([50])
    engine.respond = () => {
      engine.wakeAtMs += 50
      return []
    }
    timers.advance(60)
    expect(engine.kinds).toEqual(['echo', 'wake'])
    expect(timers.armed.map(({ atMs }) => atMs)).toEqual([100])
    engine.wakeAtMs = Infinity
    engine.respond = () => []
    host.command(echo('nothing is due'))
    expect(timers.armed).toEqual([])
  })

  it('wakes the engine asynchronously if work is due immediately', async () => {
    const host = await started()
    timers.nowMs = 10
    engine.wakeAtMs = 3
    host.command(echo('x'))
    expect(engine.kinds).toEqual(['echo'])
    expect(timers.armed.map(({ atMs }) => atMs)).toEqual([10])
  })

  it('waits again if a timer fires early', async () => {
    engine.wakeAtMs = 100
    await started()
    timers.armed[0]?.fire()
    expect(engine.kinds).toEqual([])
    expect(timers.armed.at(-1)?.atMs).toBe(100)
  })

  it('continues after a listener throws', async () => {
    const host = await started()
    onEvent = (one) => {
      if (one === 'bad') throw new Error('oops')
      log.push(one)
    }
    engine.respond = () => [event('bad'), event('good')]
    host.command(echo('x'))
    expect(log).toEqual(['listener: Error: oops', 'good'])
    expect(host.isRunning).toBe(true)
  })

  it('finishes a step before it handles commands from listeners', async () => {
    const host = await started()
    engine.respond = (input) =>
      input.kind === 'echo' && input.text === 'outer' ? [event('a'), event('b')] : [event('inner')]
    onEvent = (one) => {
      log.push(one)
      if (one === 'a') expect(host.command(echo('inner'))).toBe(true)
    }
    host.command(echo('outer'))
    expect(log).toEqual(['a', 'b', 'inner'])
  })

  it('limits the number of commands that listeners can issue during a step', async () => {
    const host = await started()
    const taken: boolean[] = []
    engine.respond = (input) => (input.kind === 'echo' && input.text === 'outer' ? [event('flood')] : [])
    onEvent = () => {
      for (let index = 0; index <= MAX_WAITING_INPUTS; index++) taken.push(host.command(echo(`${index}`)))
    }
    host.command(echo('outer'))
    expect(taken.filter(Boolean)).toHaveLength(MAX_WAITING_INPUTS)
    expect(taken.at(-1)).toBe(false)
    expect(host.rejectedInputs).toBe(1)
    expect(engine.inputs).toHaveLength(1 + MAX_WAITING_INPUTS)
  })

  it('does not run steps, effects or timers after it stops', async () => {
    engine.wakeAtMs = 10
    const host = await started()
    const b = await listener('b:1')
    onEvent = () => void host.stop()
    engine.respond = () => [event('stop'), send('b:1', true, 1)]
    host.command(echo('x'))
    b.send('a:1', Uint8Array.of(1), 'bulk')
    timers.advance(100)
    inTurns()
    await host.stop()
    expect(log).toEqual([])
    expect(engine.kinds).toEqual(['echo'])
    expect(timers.armed).toEqual([])
    expect(host.command(echo('late'))).toBe(false)
    await expect(host.start()).rejects.toThrow('already been started')
  })

  it('can be stopped before it has started', async () => {
    const host = createHost('a:1')
    const starting = host.start()
    const stopping = host.stop()
    await starting
    inTurns()
    await stopping
    expect(host.isRunning).toBe(false)
    expect(engine.inputs).toEqual([])
  })

  it('queues commands that are issued before it starts', async () => {
    const host = createHost('a:1')
    expect(host.command(echo('early'))).toBe(true)
    expect(engine.inputs).toEqual([])
    await host.start()
    expect(engine.inputs).toEqual([echo('early')])
  })

  it('closes the link whose frame made the engine throw, and pauses the engine until it is resumed', async () => {
    engine.wakeAtMs = 10
    const host = await started()
    await listener('b:1')
    await listener('c:1')
    engine.respond = (input) => {
      if (input.kind === 'frame') throw new Error('bug')
      return [send('b:1', false, 1), send('c:1', false, 2)]
    }
    host.command(echo('send'))
    host.handler.onFrame('b:1', Uint8Array.of(1))
    inTurns()
    expect(log).toEqual(['broken: Error: bug', 'a:1>c:1 2'])
    host.handler.onFrame('c:1', Uint8Array.of(2))
    expect(host.command(echo('waits'))).toBe(true)
    expect([engine.kinds, timers.armed]).toEqual([['echo', 'frame'], []])
    host.run()
    expect([engine.kinds, timers.armed.length]).toEqual([['echo', 'frame', 'echo'], 1])
  })
})
