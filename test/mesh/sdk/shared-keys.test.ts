import { describe, expect, it } from '@jest/globals'
import { GCounter } from '../../../src/mesh/crdt/counters.ts'
import { ADOPTER_ONLY_MS, adopterOf, SharedKeys } from '../../../src/mesh/sdk/shared-keys.ts'
import { gCounter } from '../../../src/mesh/shared/value-types.ts'
import type { Entry, MemberRow } from '../../../src/mesh/wire/messages.ts'

/** The keys of one node, with its own key space, on a clock that a test moves. */
function keysOf(self: string) {
  const own = new Map<string, Entry>()
  const clock = { nowMs: 1_000_000 }
  const keys = new SharedKeys({
    self,
    types: [],
    spaces: () => ({
      get: (owner, key) => (owner === self ? own.get(key) : undefined),
      entries: () => [],
    }),
    command(given) {
      if (given.kind === 'set') own.set(given.key, { ...given, kind: 'value', version: 1 })
    },
    arm: () => () => {},
    wallMs: () => clock.nowMs,
    onChanges: () => {},
  })
  return { keys, own, clock }
}

const row = (name: string): MemberRow => {
  return { name, address: `${name}:1`, generation: 1, incarnation: 0, status: 'alive' }
}

describe('a value of a gone owner that its adopter never received', () => {
  it('[CLU-24] is adopted by any node that holds it, after a time for the adopter', () => {
    const names = ['a', 'b', 'c']
    const owner = 'gone'
    const adopter = adopterOf(owner, names) ?? ''
    const [holder = ''] = names.filter((name) => name !== adopter)
    const writer = keysOf(owner)
    writer.keys.change('k', gCounter, (held = GCounter.empty) => held.increment(owner))
    const said = writer.own.get('k')
    if (!said) throw new Error('nothing was written')

    const { keys, own, clock } = keysOf(holder)
    for (const name of [...names, owner])
      if (name !== holder) keys.handle({ kind: 'member', change: 'joined', member: row(name) })
    keys.handle({ kind: 'entry', owner, entry: said })
    keys.memberGone(owner)
    keys.tend()
    clock.nowMs += ADOPTER_ONLY_MS - 1
    keys.tend()
    expect(own.size).toBe(0)
    expect(keys.get('k', gCounter)?.value).toBe(1)
    clock.nowMs += 1
    keys.tend()
    expect(own.get('k')?.kind).toBe('value')
    expect(keys.get('k', gCounter)?.value).toBe(1)
  })
})

const NAMES = Array.from({ length: 20 }, (_, index) => `node-${index}`)

describe('the adopter of a gone member', () => {
  it('[SDK-14] is one live member, the same on every node', () => {
    for (const gone of NAMES) {
      const live = NAMES.filter((name) => name !== gone)
      const adopter = adopterOf(gone, live)
      expect(live).toContain(adopter)
      expect(adopterOf(gone, live.toReversed())).toBe(adopter)
    }
  })

  it('[SDK-14] is never the member itself, back from a restart', () => {
    for (const gone of NAMES) expect(adopterOf(gone, NAMES)).not.toBe(gone)
    expect(adopterOf('a', ['a'])).toBeUndefined()
    expect(adopterOf('a', [])).toBeUndefined()
  })

  it('[SDK-14] is the next one when that one goes too, and differs from member to member', () => {
    const first = adopterOf('node-3', NAMES)
    const next = adopterOf(
      'node-3',
      NAMES.filter((name) => name !== first),
    )
    expect([undefined, 'node-3', first]).not.toContain(next)
    expect(new Set(NAMES.map((gone) => adopterOf(gone, NAMES))).size).toBeGreaterThan(5)
  })
})
