import { describe, expect, it } from '@jest/globals'
import {
  MAX_PROBES,
  MAX_RELAYED_PROBES,
  ProbeCycle,
  type ProbePlan,
} from '#src/mesh/membership/probe-cycle.ts'
import { MAX_SENT_PINGS, SentPings } from '#src/mesh/membership/round-trip.ts'

const PLAN: ProbePlan = { directMs: 50, indirectMs: 100, chooseRelays: () => ['r1', 'r2', 'r3'] }

describe('a probe', () => {
  it('[MESH-14] escalates from a ping to an indirect probe to a miss as each step times out', () => {
    const cycle = new ProbeCycle()
    expect(cycle.start('x', PLAN, 0)).toEqual([{ kind: 'send-ping', target: 'x', seq: 1 }])
    expect(cycle.wake(49)).toEqual([])
    expect(cycle.wake(50)).toEqual([
      { kind: 'send-ping-request', relay: 'r1', seq: 2, target: 'x' },
      { kind: 'send-ping-request', relay: 'r2', seq: 3, target: 'x' },
      { kind: 'send-ping-request', relay: 'r3', seq: 4, target: 'x' },
    ])
    expect(cycle.nextMs).toBe(150)
    expect(cycle.wake(150)).toEqual([
      { kind: 'missed', target: 'x', withRelays: true, nackedBy: [], missedNacks: 3 },
    ])
    expect(cycle.isProbing('x')).toBe(false)
  })

  it('succeeds on a direct ack, which also measures the round-trip time', () => {
    const cycle = new ProbeCycle()
    cycle.start('x', PLAN, 0)
    const reached = { kind: 'reached', target: 'x', indirect: false }
    expect(cycle.receiveAck('x', 1, 0, 20)).toEqual({ roundTripMs: 20, commands: [reached] })
    expect(cycle.receiveAck('x', 1, 0, 21)).toEqual({ roundTripMs: undefined, commands: [] })
  })

  it('ignores acks from other members and with other sequence numbers', () => {
    const cycle = new ProbeCycle()
    cycle.start('x', PLAN, 0)
    expect(cycle.receiveAck('y', 1, 0, 20).commands).toEqual([])
    expect(cycle.receiveAck('x', 2, 0, 20).commands).toEqual([])
    expect(cycle.isProbing('x')).toBe(true)
  })

  it('succeeds through one relay', () => {
    const cycle = new ProbeCycle()
    cycle.start('x', PLAN, 0)
    cycle.wake(50)
    expect(cycle.receiveRelayAck('r1', 2, 'x', false)).toEqual([])
    expect(cycle.receiveRelayAck('r2', 3, 'x', true)).toEqual([
      { kind: 'reached', target: 'x', indirect: true },
    ])
    expect(cycle.wake(999)).toEqual([])
  })

  it('fails as soon as every relay has sent a nack, and counts each relay only once', () => {
    const cycle = new ProbeCycle()
    cycle.start('x', PLAN, 0)
    cycle.wake(50)
    expect(cycle.receiveRelayAck('r1', 2, 'x', false)).toEqual([])
    expect(cycle.receiveRelayAck('r1', 2, 'x', false)).toEqual([])
    expect(cycle.receiveRelayAck('r1', 3, 'x', false)).toEqual([])
    expect(cycle.receiveRelayAck('r2', 3, 'x', false)).toEqual([])
    expect(cycle.receiveRelayAck('r3', 4, 'x', false)).toEqual([
      { kind: 'missed', target: 'x', withRelays: true, nackedBy: ['r1', 'r2', 'r3'], missedNacks: 0 },
    ])
  })

  it('keeps pinging directly during the indirect probe, and accepts any ack', () => {
    const cycle = new ProbeCycle()
    cycle.start('x', PLAN, 0)
    expect(cycle.pingAgain(40)).toEqual([])
    cycle.wake(50)
    expect(cycle.pingAgain(100)).toEqual([{ kind: 'send-ping', target: 'x', seq: 5 }])
    expect(cycle.receiveAck('x', 5, 0, 110).commands).toHaveLength(1)
  })

  it('skips the direct ping if the transport cannot reach the target', () => {
    const cycle = new ProbeCycle()
    const kinds = cycle.startIndirect('x', PLAN, 0).map(({ kind }) => kind)
    expect(kinds).toEqual(['send-ping', 'send-ping-request', 'send-ping-request', 'send-ping-request'])
    expect(cycle.startIndirect('x', PLAN, 0)).toEqual([])
  })

  it('is subject to limits on concurrent probes, relayed probes and unacknowledged pings', () => {
    const cycle = new ProbeCycle()
    for (let index = 0; index < MAX_PROBES; index++) expect(cycle.start(`x${index}`, PLAN, 0)).toHaveLength(1)
    expect(cycle.start('one more', PLAN, 0)).toEqual([])
    for (let seq = 0; seq < MAX_RELAYED_PROBES; seq++)
      expect(cycle.receiveRequest({ to: 'b', seq, target: 'c' }, 50, 0)).toHaveLength(1)
    expect(cycle.receiveRequest({ to: 'b', seq: -1, target: 'c' }, 50, 0)).toEqual([])
    const pings = new SentPings()
    for (let index = 0; index < 2 * MAX_SENT_PINGS; index++) pings.send('x', 0)
    expect(pings.size).toBe(MAX_SENT_PINGS)
  })
})

describe('a relay', () => {
  it('pings the target and forwards its ack to the requesting node', () => {
    const cycle = new ProbeCycle()
    const request = { to: 'a', seq: 77, target: 'x' }
    expect(cycle.receiveRequest(request, 50, 0)).toEqual([{ kind: 'send-ping', target: 'x', seq: 1 }])
    expect(cycle.receiveRequest(request, 50, 0)).toEqual([])
    expect(cycle.receiveAck('x', 1, 6, 10).commands).toEqual([
      { kind: 'send-relay-ack', ...request, reached: true, incarnation: 6 },
    ])
    expect(cycle.wake(99)).toEqual([])
  })

  it('sends a nack if the target does not respond in time', () => {
    const cycle = new ProbeCycle()
    cycle.receiveRequest({ to: 'a', seq: 77, target: 'x' }, 50, 0)
    expect(cycle.nextMs).toBe(50)
    expect(cycle.wake(50)).toEqual([
      { kind: 'send-relay-ack', to: 'a', seq: 77, target: 'x', reached: false, incarnation: 0 },
    ])
  })
})
