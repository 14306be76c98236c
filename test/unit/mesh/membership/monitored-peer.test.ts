import { describe, expect, it } from '@jest/globals'
import { MemberTable, monitoredPeer } from '#src/mesh/membership/member-table.ts'
import type { MemberRow, MemberStatus } from '#src/mesh/wire/messages.ts'

const NAMES = Array.from({ length: 9 }, (_, index) => `node-${index}`)

function row(name: string, status: MemberStatus = 'alive'): MemberRow {
  return { name, address: `${name}:1`, generation: 5, incarnation: 0, status }
}

/** Creates the member table for `self`. Members are alive unless `statuses` says otherwise. */
function createTable(self: string, statuses: Readonly<Record<string, MemberStatus>> = {}): MemberTable {
  const table = new MemberTable(row(self), 0)
  for (const name of NAMES) if (name !== self) table.put(row(name, statuses[name]), 0)
  return table
}

describe('choosing a peer to monitor', () => {
  it('gives every member exactly one monitor', () => {
    const monitored = NAMES.map((name) => monitoredPeer(createTable(name)))
    expect(new Set(monitored)).toEqual(new Set(NAMES))
    for (const name of NAMES) expect(monitoredPeer(createTable(name))).not.toBe(name)
  })

  it('picks the next live member on the ring, skipping suspected and departed members', () => {
    const peer = monitoredPeer(createTable('node-0')) ?? ''
    const nextPeer = monitoredPeer(createTable(peer))
    for (const status of ['suspect', 'dead', 'left'] as const)
      expect(monitoredPeer(createTable('node-0', { [peer]: status }))).toBe(nextPeer)
  })

  it('does not pick a peer if the node is alone', () => {
    expect(monitoredPeer(new MemberTable(row('alone'), 0))).toBeUndefined()
    const others = Object.fromEntries(NAMES.slice(1).map((name) => [name, 'suspect' as const]))
    expect(monitoredPeer(createTable('node-0', others))).toBeUndefined()
  })
})
