import { describe, expect, it } from '@jest/globals'
import { seededStream } from '#src/base/rng.ts'
import { DuplicateNames, MAX_CONTESTED_NAMES } from '#src/mesh/membership/duplicate-name.ts'
import { FlapDamping } from '#src/mesh/membership/suspicion.ts'
import { Healing } from '#src/mesh/membership/healing.ts'
import { MemberTable } from '#src/mesh/membership/member-table.ts'
import type { MemberRow } from '#src/mesh/wire/messages.ts'

function row(name: string, changes: Partial<MemberRow> = {}): MemberRow {
  return { name, address: `${name}:1`, generation: 5, incarnation: 0, status: 'alive', ...changes }
}

describe('flap damping', () => {
  it('lengthens the suspicion timeout of a flapping member up to a limit, and reports the flapping once', () => {
    const flaps = new FlapDamping({ flapLimit: 2, flapWindowMs: 60_000 })
    const begins = Array.from({ length: 12 }, (_, index) => flaps.recordRecovery('a', index * 100))
    expect(begins.indexOf(true)).toBe(2)
    expect(begins.filter(Boolean)).toHaveLength(1)
    expect(flaps.factor('a', 1_200)).toBe(32)
    expect(flaps.factor('b', 1_200)).toBe(1)
  })

  it('forgets recoveries outside the window, and reports later flapping again', () => {
    const flaps = new FlapDamping({ flapLimit: 1, flapWindowMs: 1_000 })
    expect([flaps.recordRecovery('a', 0), flaps.recordRecovery('a', 10)]).toEqual([false, true])
    expect(flaps.factor('a', 10)).toBe(2)
    expect(flaps.factor('a', 2_000)).toBe(1)
    expect([flaps.recordRecovery('a', 2_000), flaps.recordRecovery('a', 2_010)]).toEqual([false, true])
  })
})

describe('partition healing', () => {
  const options = { healIntervalMs: 1_000, deadMemoryMs: 10_000 }

  it('pings one dead member per interval, and never pings a member that left', () => {
    const table = new MemberTable(row('self'), 0)
    for (const name of ['a', 'b']) table.put(row(name, { status: 'dead' }), 0)
    table.put(row('c', { status: 'left' }), 0)
    table.put(row('d'), 0)
    const healing = new Healing(options, seededStream(1, 'healing'), 0)
    expect(healing.wake(table, 999)).toEqual({ forgotten: [] })
    const pinged = new Set<string | undefined>()
    for (let nowMs = 1_000; nowMs < 9_000; nowMs += 1_000) pinged.add(healing.wake(table, nowMs).ping)
    expect(pinged).toEqual(new Set(['a', 'b']))
  })

  it('removes dead and departed members after the retention period', () => {
    const table = new MemberTable(row('self'), 0)
    table.put(row('a', { status: 'dead' }), 0)
    table.put(row('b', { status: 'left' }), 5_000)
    const healing = new Healing(options, seededStream(1, 'healing'), 0)
    expect(healing.wake(table, 10_000).forgotten.map(({ name }) => name)).toEqual(['a'])
    expect(table.get('a')).toBeUndefined()
    expect(healing.wake(table, 15_000).forgotten.map(({ name }) => name)).toEqual(['b'])
  })
})

describe('joining with a name that is in use', () => {
  const newcomer = row('a', { address: 'elsewhere:1', generation: 6 })

  function tableWith(holder: MemberRow): MemberTable {
    const table = new MemberTable(row('self'), 0)
    table.put(holder, 0)
    return table
  }

  it('[MESH-2] fails while the member with that name responds', () => {
    const table = tableWith(row('a'))
    const names = new DuplicateNames()
    expect(names.evaluateJoin(table, newcomer, 0, 500)).toEqual({ kind: 'probe-holder', holder: row('a') })
    expect(names.evaluateJoin(table, newcomer, 1, 500)).toEqual({ kind: 'wait' })
    const verdict = { kind: 'reject', code: 'name_taken', knownGeneration: 5 }
    expect(names.confirmHolder(table, 'a')).toEqual({ row: newcomer, verdict })
    expect(names.takeExpired(table, 9_999)).toEqual([])
  })

  it('succeeds if another member has already accepted the same node', () => {
    const table = tableWith(row('a'))
    const names = new DuplicateNames()
    names.evaluateJoin(table, newcomer, 0, 500)
    table.put(newcomer, 1)
    expect(names.confirmHolder(table, 'a')).toEqual({ row: newcomer, verdict: { kind: 'accept' } })
  })

  it('counts as a restart if the existing member does not respond and the generation is higher', () => {
    const table = tableWith(row('a'))
    const names = new DuplicateNames()
    names.evaluateJoin(table, newcomer, 0, 500)
    expect(names.nextMs).toBe(500)
    expect(names.takeExpired(table, 499)).toEqual([])
    expect(names.takeExpired(table, 500)).toEqual([{ row: newcomer, verdict: { kind: 'accept' } }])
    const behind = { ...newcomer, generation: 5 }
    names.evaluateJoin(table, behind, 1_000, 500)
    const verdict = { kind: 'reject', code: 'generation_behind', knownGeneration: 5 }
    expect(names.takeExpired(table, 1_500)).toEqual([{ row: behind, verdict }])
  })

  it('skips the probe if the address is the same or the existing member has departed', () => {
    const names = new DuplicateNames()
    const again = row('a', { generation: 6 })
    expect(names.evaluateJoin(tableWith(row('a')), again, 0, 500)).toEqual({ kind: 'accept' })
    expect(names.evaluateJoin(tableWith(row('a')), row('a'), 0, 500)).toEqual({ kind: 'accept' })
    expect(names.evaluateJoin(tableWith(row('a', { status: 'dead' })), newcomer, 0, 500)).toEqual({
      kind: 'accept',
    })
    expect(names.evaluateJoin(tableWith(row('b')), newcomer, 0, 500)).toEqual({ kind: 'accept' })
    const old = row('a', { generation: 4 })
    expect(names.evaluateJoin(tableWith(row('a', { status: 'left' })), old, 0, 500).kind).toBe('reject')
  })

  it('fails immediately if the seed itself has that name, and waits if too many joins are pending', () => {
    const table = new MemberTable(row('self'), 0)
    const names = new DuplicateNames()
    expect(names.evaluateJoin(table, row('self', { address: 'x:1' }), 0, 500)).toMatchObject({
      code: 'name_taken',
    })
    for (let index = 0; index <= MAX_CONTESTED_NAMES; index++) table.put(row(`n${index}`), 0)
    const join = (index: number) =>
      names.evaluateJoin(table, row(`n${index}`, { address: 'x:1' }), 0, 500).kind
    for (let index = 0; index < MAX_CONTESTED_NAMES; index++) expect(join(index)).toBe('probe-holder')
    expect(join(MAX_CONTESTED_NAMES)).toBe('wait')
  })
})
