import { describe, expect, it } from '@jest/globals'
import { GCounter } from '#src/mesh/crdt/counters.ts'
import { ADOPTER_ONLY_MS, findAdopter, SharedKeys } from '#src/mesh/sdk/shared-keys.ts'
import { gCounter } from '#src/mesh/shared/value-types.ts'
import type { Entry, MemberRow } from '#src/mesh/wire/messages.ts'

/** Creates the shared keys for one node, with a fake key space and a manual clock. */
function createKeys(self: string) {
  const localEntries = new Map<string, Entry>()
  const clock = { nowMs: 1_000_000 }
  const keys = new SharedKeys({
    self,
    types: [],
    spaces: () => ({
      get: (owner, key) => (owner === self ? localEntries.get(key) : undefined),
      entries: () => [],
    }),
    command(command) {
      if (command.kind === 'set') localEntries.set(command.key, { ...command, kind: 'value', version: 1 })
    },
    arm: () => () => {},
    wallMs: () => clock.nowMs,
    onChanges: () => {},
  })
  return { keys, localEntries, clock }
}

const row = (name: string): MemberRow => {
  return { name, address: `${name}:1`, generation: 1, incarnation: 0, status: 'alive' }
}

describe("a departed owner's value that the designated adopter never received", () => {
  it('[VAL-20] is adopted by any node that has it, after a grace period', () => {
    const names = ['a', 'b', 'c']
    const owner = 'gone'
    const adopter = findAdopter(owner, names) ?? ''
    const [holder = ''] = names.filter((name) => name !== adopter)
    const writer = createKeys(owner)
    writer.keys.change('k', gCounter, (current = GCounter.empty) => current.increment(owner))
    const written = writer.localEntries.get('k')
    if (!written) throw new Error('nothing was written')

    const { keys, localEntries, clock } = createKeys(holder)
    for (const name of [...names, owner])
      if (name !== holder) keys.handle({ kind: 'member', change: 'joined', member: row(name) })
    keys.handle({ kind: 'entry', owner, entry: written })
    keys.memberDeparted(owner)
    keys.maintain()
    clock.nowMs += ADOPTER_ONLY_MS - 1
    keys.maintain()
    expect(localEntries.size).toBe(0)
    expect(keys.values.get('k', gCounter)?.value).toBe(1)
    clock.nowMs += 1
    keys.maintain()
    expect(localEntries.get('k')?.kind).toBe('value')
    expect(keys.values.get('k', gCounter)?.value).toBe(1)
  })
})

describe("a peer's shared value under a reserved key", () => {
  it("[MESH-61] is not adopted, which would overwrite this node's metadata", () => {
    const writer = createKeys('gone')
    writer.keys.change('@meta', gCounter, (current = GCounter.empty) => current.increment('gone'))

    const { keys, localEntries } = createKeys('a')
    for (const entry of writer.localEntries.values()) keys.handle({ kind: 'entry', owner: 'gone', entry })
    keys.memberDeparted('gone')
    keys.maintain()
    expect([keys.values.keys(), localEntries.size]).toEqual([[], 0])
  })
})

const NAMES = Array.from({ length: 20 }, (_, index) => `node-${index}`)

describe('the adopter of a departed member', () => {
  it('[VAL-20] is a live member, and all nodes choose the same one', () => {
    for (const departed of NAMES) {
      const live = NAMES.filter((name) => name !== departed)
      const adopter = findAdopter(departed, live)
      expect(live).toContain(adopter)
      expect(findAdopter(departed, live.toReversed())).toBe(adopter)
    }
  })

  it('[VAL-20] is never the restarted member itself', () => {
    for (const departed of NAMES) expect(findAdopter(departed, NAMES)).not.toBe(departed)
    expect(findAdopter('a', ['a'])).toBeUndefined()
    expect(findAdopter('a', [])).toBeUndefined()
  })

  it('[VAL-20] varies by member, and is replaced by the next node if it also departs', () => {
    const first = findAdopter('node-3', NAMES)
    const next = findAdopter(
      'node-3',
      NAMES.filter((name) => name !== first),
    )
    expect([undefined, 'node-3', first]).not.toContain(next)
    expect(new Set(NAMES.map((departed) => findAdopter(departed, NAMES))).size).toBeGreaterThan(5)
  })
})

describe('a node whose engine has restarted', () => {
  it('[MESH-2844] does not wait for a version of the old engine', () => {
    const { keys, localEntries } = createKeys('a')
    keys.change('k', gCounter, (current = GCounter.empty) => current.increment('a'))
    for (const entry of localEntries.values()) keys.handle({ kind: 'entry', owner: 'a', entry })
    expect(keys.isReplicatedAt(0)).toBe(false)

    keys.rewrite([])
    expect(keys.isReplicatedAt(0)).toBe(true)
  })
})
