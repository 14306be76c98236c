import { describe, expect, it } from '@jest/globals'
import { Reservations } from '#src/mesh/sdk/reservations.ts'

const bytes = (count: number) => ({ entries: 0, bytes: count })

describe('reservations', () => {
  it('[MESH-2840] let a write reuse the bytes of the queued write that it replaces', () => {
    const reservations = new Reservations()
    reservations.reserve('a', bytes(80))
    expect(reservations.fits('a', bytes(100), bytes(100))).toBe(true)
    expect(reservations.fits('b', bytes(21), bytes(100))).toBe(false)
  })

  it('[MESH-2840] accept a write that adds nothing, even if broadcasts have used the reserved bytes', () => {
    const reservations = new Reservations()
    reservations.reserve('a', bytes(80))
    expect(reservations.fits('b', bytes(0), bytes(10))).toBe(true)
  })
})
