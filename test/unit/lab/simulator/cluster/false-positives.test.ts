import { describe, expect, it } from '@jest/globals'
import { seededStream } from '#src/base/rng.ts'
import { Membership } from '#src/mesh/membership/membership.ts'
import { TIMING_PRESETS } from '#src/mesh/membership/timing.ts'
import type { MemberRow } from '#src/mesh/wire/messages.ts'
import { readPartitions } from '#src/lab/simulator/world/schedule.ts'
import { run } from './watched-run.ts'

function row(name: string, changes: Partial<MemberRow> = {}): MemberRow {
  return { name, address: `${name}:1`, generation: 1, incarnation: 0, status: 'alive', ...changes }
}

/** Creates a membership table in which `a` is alive, and which receives a report of its death at 10 ms. */
function createMembership(): Membership {
  const options = { timing: TIMING_PRESETS.local, lifeguard: true, random: seededStream(1, 'random') }
  const membership = new Membership(row('self'), options, 0)
  membership.applyClaim(row('a'), 0)
  membership.applyClaim(row('a', { status: 'dead' }), 10)
  return membership
}

const getStatus = ({ table }: Membership) => table.get('a')?.row.status

describe("a node that receives a report of a peer's death", () => {
  it('gives the peer one period to refute the report, no matter how often the report is repeated', () => {
    const membership = createMembership()
    expect(getStatus(membership)).toBe('suspect')
    for (const nowMs of [11, 12, 50]) {
      expect(membership.applyClaim(row('a', { status: 'dead' }), nowMs)).toEqual([])
      expect(getStatus(membership)).toBe('suspect')
    }
    const refuted = membership.applyClaim(row('a', { incarnation: 1 }), 60)
    expect(refuted).toMatchObject([{ kind: 'changed', outcome: { kind: 'refuted' } }])
  })

  it('marks the peer dead if the peer does not refute the report in time', () => {
    const membership = createMembership()
    for (let nowMs = membership.nextWakeMs; nowMs < 3_000; nowMs = membership.nextWakeMs) {
      membership.expectWake(nowMs)
      membership.wake(nowMs)
    }
    expect(getStatus(membership)).toBe('dead')
  })

  it('marks the peer dead immediately if the report is about a later generation', () => {
    const membership = createMembership()
    membership.applyClaim(row('a', { status: 'dead', generation: 2 }), 20)
    expect(getStatus(membership)).toBe('dead')
  })

  it('[MESH-17] waits for a direct ping to time out if the report is about a later incarnation', () => {
    const membership = createMembership()
    membership.applyClaim(row('a', { status: 'dead', incarnation: 1 }), 20)
    expect(getStatus(membership)).toBe('suspect')
    membership.applyClaim(row('a', { status: 'dead', incarnation: 1 }), 10 + membership.ackTimeoutMs('a'))
    expect(getStatus(membership)).toBe('dead')
  })

  it('rarely marks a peer on its own side dead after a partition heals', () => {
    const partitions = readPartitions('--partition', ['node-0..node-2|*@1s-21s'], 10)
    let falseDeaths = 0
    for (const seed of [1, 2]) {
      for (const detector of ['swim', 'phi'] as const) {
        const options = { seed, detector, nodes: 10, durationMs: 30_000 }
        const { mistakes, violations } = run(options, { partitions })
        expect({ seed, detector, violations }).toEqual({ seed, detector, violations: [] })
        expect(mistakes.deathsOfTheUnreachable).toBeGreaterThanOrEqual(42)
        falseDeaths += mistakes.falseDeaths
      }
    }
    expect(falseDeaths).toBeLessThanOrEqual(2)
  })
})
