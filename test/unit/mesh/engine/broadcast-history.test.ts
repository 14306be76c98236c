import { describe, expect, it } from '@jest/globals'
import { BroadcastHistory } from '#src/mesh/engine/broadcast-history.ts'
import type { DigestRow, MemberRow, Piece } from '#src/mesh/wire/messages.ts'

const ROW: MemberRow = { name: 'a', address: 'a:1', generation: 3, incarnation: 0, status: 'alive' }

function contact(): BroadcastHistory {
  const first = new BroadcastHistory()
  first.joining = true
  first.addMember(ROW)
  first.joining = false
  return first
}

function piece(from: number, to: number, generation = 3): Piece {
  return { owner: 'a', generation, from, to, collected: 0, entries: [] }
}

function digestRow(max: number, generation = 3): DigestRow {
  return { name: 'a', generation, incarnation: 0, status: 'alive', max, collected: 0 }
}

describe('the broadcast history from before a join', () => {
  it('ends at the version in the first digest that the node receives', () => {
    const first = contact()
    expect(first.historyTo(piece(0, 9), false)).toBe(Infinity)
    first.applyDigest({ rows: [digestRow(5)], partial: false })
    first.applyDigest({ rows: [digestRow(8)], partial: false })
    expect(first.historyTo(piece(0, 9), false)).toBe(5)
    first.recordProgress('a', { generation: 3, max: 4, collected: 0 })
    expect(first.historyTo(piece(4, 9), false)).toBe(5)
    first.recordProgress('a', { generation: 3, max: 5, collected: 0 })
    expect(first.historyTo(piece(5, 9), false)).toBe(0)
  })

  it('excludes pushed events and events from later generations', () => {
    const first = contact()
    expect(first.historyTo(piece(6, 7), true)).toBe(6)
    expect(first.historyTo(piece(0, 2, 4), false)).toBe(0)
  })

  it('ends when a peer has the same digest or does not know the owner', () => {
    const same = contact()
    same.endUnknown()
    expect(same.historyTo(piece(0, 1), false)).toBe(0)
    const unknown = contact()
    unknown.applyDigest({ rows: [], partial: true })
    expect(unknown.historyTo(piece(0, 1), false)).toBe(Infinity)
    unknown.applyDigest({ rows: [], partial: false })
    expect(unknown.historyTo(piece(0, 1), false)).toBe(0)
  })
})
