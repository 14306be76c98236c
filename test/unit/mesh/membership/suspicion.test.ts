import { describe, expect, it } from '@jest/globals'
import { suspicionMs, Suspicions } from '#src/mesh/membership/suspicion.ts'

const TIMEOUTS = { minMs: 1_000, maxMs: 5_000, confirmations: 3 }
const pingTimeoutMs = () => 100

function started(local = true): Suspicions {
  const suspicions = new Suspicions()
  suspicions.start('a', TIMEOUTS, local, 0)
  suspicions.recordPing('a', 0)
  return suspicions
}

describe('a suspicion', () => {
  it('shortens its timeout logarithmically from the maximum to the minimum as confirmations arrive', () => {
    expect([0, 1, 2, 3, 9].map((confirmed) => Math.round(suspicionMs(TIMEOUTS, confirmed)))).toEqual([
      5_000, 3_000, 1_830, 1_000, 1_000,
    ])
    expect(suspicionMs({ minMs: 1_000, maxMs: 5_000, confirmations: 0 }, 0)).toBe(1_000)
  })

  it('counts each confirming member once', () => {
    const suspicions = started()
    expect(suspicions.confirm('a', 'b')).toBe(true)
    expect(suspicions.confirm('a', 'b')).toBe(false)
    expect(suspicions.nextMs).toBe(3_000)
    expect(suspicions.confirm('stranger', 'b')).toBe(false)
  })

  it("[MESH-14] marks the suspect dead only if it has also missed this node's pings", () => {
    const suspicions = new Suspicions()
    suspicions.start('a', TIMEOUTS, false, 0)
    expect(suspicions.takeExpired(5_000, pingTimeoutMs)).toBeUndefined()
    suspicions.recordPing('a', 5_050)
    expect(suspicions.takeExpired(5_100, pingTimeoutMs)).toBeUndefined()
    expect(suspicions.takeExpired(5_149, pingTimeoutMs)).toBeUndefined()
    expect(suspicions.takeExpired(5_150, pingTimeoutMs)).toEqual({ name: 'a', local: false })
    expect(suspicions.takeExpired(9_999, pingTimeoutMs)).toBeUndefined()
  })

  it('is extended by the length of a process pause', () => {
    const suspicions = started()
    suspicions.shift(8_000)
    expect(suspicions.takeExpired(12_999, pingTimeoutMs)).toBeUndefined()
    expect(suspicions.takeExpired(13_000, pingTimeoutMs)).toEqual({ name: 'a', local: true })
  })

  it('has no deadline after it ends', () => {
    const suspicions = started()
    suspicions.end('a')
    expect(suspicions.nextMs).toBe(Infinity)
    expect(suspicions.takeExpired(99_999, pingTimeoutMs)).toBeUndefined()
  })
})
