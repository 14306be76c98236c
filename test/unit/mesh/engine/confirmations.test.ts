import { describe, expect, it } from '@jest/globals'
import { Confirmations } from '#src/mesh/engine/confirmations.ts'
import type { EngineDeps } from '#src/mesh/engine/deps.ts'
import type { MemberRow } from '#src/mesh/wire/messages.ts'

const PEER: MemberRow = { name: 'b', address: 'b:1', generation: 1, incarnation: 0, status: 'alive' }
const GENERATION = 2

/** Returns node a's confirmations, after its peer has acknowledged version 5 of the given generation of a. */
function confirm(generation: number) {
  const member = { row: PEER }
  const deps = { state: { self: 'a', generation: GENERATION }, table: new Map([[PEER.name, member]]) }
  const confirmations = new Confirmations(deps as unknown as EngineDeps)
  const rows = [{ name: 'a', generation, incarnation: 0, status: 'alive', max: 5, collected: 0 } as const]
  confirmations.recordAck(PEER, { type: 'ack', seq: 1, incarnation: 0, digest: { rows, partial: false } })
  return { confirmations, member }
}

describe('a confirmation', () => {
  it('[MESH-2843] does not count if it is for an earlier generation of this node', () => {
    expect(confirm(GENERATION - 1).confirmations.version).toBe(0)
  })

  it('[MESH-2843] no longer counts after the peer has restarted', () => {
    const { confirmations, member } = confirm(GENERATION)
    expect(confirmations.version).toBe(5)
    member.row = { ...PEER, generation: 2 }
    expect(confirmations.version).toBe(0)
  })
})
