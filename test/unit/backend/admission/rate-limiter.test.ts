import { describe, expect, it } from '@jest/globals'
import * as fc from 'fast-check'
import { RateLimiter } from '#src/backend/admission/rate-limiter.ts'
import { clientNetwork } from '#src/platform/http/client-network.ts'
import { chargeNetwork, tryCharge } from '#support/backend/rate-limits.ts'

const LIMITED = 'too many new guests'

function exhaustedBy(address: string, monotonicNowMs = () => 0): RateLimiter {
  const limiter = new RateLimiter({ monotonicNowMs })
  for (let count = 0; count < 300; count++) limiter.chargeNewGuest(address)
  return limiter
}

it('[ACC-662] admits one guest every 3 s after a burst, however often it has rejected one', () => {
  let nowMs = 0
  const limiter = exhaustedBy('203.0.113.1', () => nowMs)
  for (; nowMs < 3_000; nowMs += 500) expect(() => limiter.chargeNewGuest('203.0.113.1')).toThrow(LIMITED)

  limiter.chargeNewGuest('203.0.113.1')
  expect(() => limiter.chargeNewGuest('203.0.113.1')).toThrow(LIMITED)
})

it.each([
  ['203.0.113.1', '::ffff:203.0.113.1'],
  ['203.0.113.1', '203.0.113.1:50000'],
  ['2001:db8:0:100::1', '2001:0DB8:0000:01ff:1:2:3:4'],
  ['2001:db8::1', '[2001:db8::ff:1:2:3:4]:50000'],
  ['', '[@example.com/'],
  ['999.0.0.1', 'not an address'],
])('[ACC-662] counts "%s" and "%s" together', (first, second) => {
  expect(() => exhaustedBy(first).chargeNewGuest(second)).toThrow(LIMITED)
})

it.each([
  ['::ffff:203.0.113.1', '::ffff:203.0.113.2'],
  ['203.0.113.1:50000', '203.0.113.2:50000'],
  ['2001:db8:0:100::1', '2001:db8:0:200::1'],
  ['2001:db8::1', '2001:db8::100:1:2:3:4'],
])('[ACC-662] counts %s and %s separately', (first, second) => {
  expect(() => exhaustedBy(first).chargeNewGuest(second)).not.toThrow()
})

it('[ACC-662] remembers at most 10,000 addresses, and keeps admitting new ones', () => {
  const limiter = exhaustedBy('203.0.113.1')
  for (let count = 1; count < 10_000; count++) limiter.chargeNewGuest(`10.0.${count >> 8}.${count % 256}`)
  expect(() => limiter.chargeNewGuest('203.0.113.1')).toThrow(LIMITED)

  limiter.chargeNewGuest('203.0.113.2')
  expect(() => limiter.chargeNewGuest('203.0.113.1')).not.toThrow()
})

it('[ACC-662] keeps only a short key, whatever the header contains', () => {
  const part = fc.oneof(
    fc.ipV4Extended(),
    fc.ipV6(),
    fc.string(),
    fc.constantFrom('[', ']', '::', '@', '/', '%'),
  )
  const property = fc.property(fc.array(part, { maxLength: 4 }), (parts) => {
    expect(clientNetwork(parts.join(''))).toMatch(/^([\d.]{7,15}|[\da-f]{14}|unknown)$/)
  })
  fc.assert(property)
})

describe('the guests at one address', () => {
  const guest = (id: number, guestNetwork = 'school') =>
    ({ kind: 'player', userId: `guest-${id}`, expiresAtMs: Infinity, guestNetwork }) as const
  const school = Array.from({ length: 300 }, (_, id) => guest(id))

  function createLimiter() {
    const clock = { nowMs: 0, monotonicNowMs: () => clock.nowMs }
    return { limiter: new RateLimiter(clock), clock }
  }

  it('[ACC-666] can be 300 players who arrive, play and reconnect at once', () => {
    const { limiter, clock } = createLimiter()
    const connectAll = () =>
      school.every((one) => {
        limiter.addSocket(one, 2_400)
        return tryCharge(limiter, one, 30)
      })
    expect(connectAll()).toBe(true)

    for (clock.nowMs = 1_000; clock.nowMs <= 60_000; clock.nowMs += 1_000)
      expect(school.every((one) => tryCharge(limiter, one, 2) && tryCharge(limiter, one, 2))).toBe(true)
    expect(connectAll()).toBe(true)
  })

  it('[ACC-666] share 1,200 new sessions, and then one every 3 s', () => {
    const { limiter, clock } = createLimiter()
    for (let count = 0; count < 1_200; count++) limiter.chargeStored('sessions', guest(count % 300))
    for (let retry = 0; retry < 30; retry++)
      expect(() => limiter.chargeStored('sessions', guest(0))).toThrow('at this address')
    limiter.chargeStored('sessions', guest(1, 'home'))

    clock.nowMs = 3_000
    limiter.chargeStored('sessions', guest(0))
    expect(() => limiter.chargeStored('sessions', guest(0))).toThrow('at this address')
  })

  it('[ACC-667] can be 300 players who play five-minute matches for eight hours', () => {
    const { limiter, clock } = createLimiter()
    for (; clock.nowMs < 8 * 3_600_000; clock.nowMs += 300_000)
      expect(() => school.forEach((one) => limiter.chargeStored('tickets', one))).not.toThrow()
  })

  it('[ACC-666] each earn a reserve, but only while they are connected', () => {
    const { limiter, clock } = createLimiter()
    for (const id of [1, 2]) limiter.addSocket(guest(id), 100)
    clock.nowMs = 1_000
    limiter.removeSocket(guest(2))
    limiter.addSocket(guest(3), 100)

    chargeNetwork(limiter, 'school', 10_000)
    expect([1, 1, 2, 3].map((id) => tryCharge(limiter, guest(id), 2))).toEqual([true, false, false, false])
  })
})
