import { expect, it } from '@jest/globals'
import { Allowance, type Payer } from '#src/backend/admission/allowance.ts'

const ann = { userId: 'ann', address: 'school' }
const bob = { userId: 'bob', address: 'school' }
const connectedAnn = { ...ann, hasReserve: true }

function createAllowance() {
  const clock = { nowMs: 0, monotonicNowMs: () => clock.nowMs }
  const allowance = new Allowance(clock, {
    player: { name: 'player_requests', message: 'player', burstUnits: 10, msPerUnit: 1_000 },
    address: { name: 'address_requests', message: 'address', burstUnits: 15, msPerUnit: 1_000 },
    reserve: { burstUnits: 2, msPerUnit: 2_000 },
  })
  /** Returns the rejection, or undefined if the payer has paid. */
  const charge = (payer: Payer, units: number) => {
    try {
      return void allowance.charge(payer, units)
    } catch (error) {
      return error
    }
  }
  return { allowance, charge, clock }
}

it('charges a guest and their address, and names the limit that cannot pay', () => {
  const { charge } = createAllowance()
  expect(charge(ann, 10)).toBeUndefined()
  expect(charge(ann, 6)).toMatchObject({ code: 'rate_limited', limit: 'player_requests' })
  expect(charge(bob, 6)).toMatchObject({ code: 'rate_limited', limit: 'address_requests' })
  expect(charge({ userId: 'account' }, 10)).toBeUndefined()
})

it('deducts nothing for a rejected request', () => {
  const { charge } = createAllowance()
  charge(ann, 10)
  for (let retry = 0; retry < 5; retry++) [ann, bob].forEach((payer) => charge(payer, 6))
  expect(charge(bob, 5)).toBeUndefined()
  expect(charge({ userId: 'bob' }, 5)).toBeUndefined()
})

it('can charge the address more than the guest', () => {
  const { allowance, charge } = createAllowance()
  charge(ann, 1)
  expect(() => allowance.chargeAddress('school', 15)).toThrow('address')
  allowance.chargeAddress('school', 14)
  expect(charge(bob, 1)).toMatchObject({ limit: 'address_requests' })
  expect(charge({ userId: 'ann' }, 9)).toBeUndefined()
})

it('spends the reserve first, which costs the player and the address nothing', () => {
  const { charge } = createAllowance()
  expect([2, 10].map((units) => charge(connectedAnn, units))).toEqual([undefined, undefined])
  expect(charge(bob, 5)).toBeUndefined()
  expect(charge(connectedAnn, 1)).toMatchObject({ limit: 'player_requests' })
})

it('says when a retry can succeed, which is sooner if the reserve recovers first', () => {
  const { allowance, charge } = createAllowance()
  allowance.pay('player', ann, 20)
  allowance.emptyReserve('ann')
  expect(charge(ann, 1)).toMatchObject({ retryAfterSeconds: 11 })
  expect(charge(connectedAnn, 1)).toMatchObject({ retryAfterSeconds: 2 })
})

it('admits an operation of unknown cost until it is overdrawn', () => {
  const { allowance, charge, clock } = createAllowance()
  allowance.pay('player', ann, 10)
  allowance.pay(allowance.findSource(ann, 0), ann, 3)
  clock.nowMs = 2_999
  expect(charge(ann, 0)).toMatchObject({ limit: 'player_requests', retryAfterSeconds: 1 })
  clock.nowMs = 3_000
  expect(charge(ann, 0)).toBeUndefined()
})

it('does not forgive an overdrawn reserve when it is emptied', () => {
  const { allowance } = createAllowance()
  allowance.pay('reserve', ann, 3)
  allowance.emptyReserve('ann')
  expect(allowance.findSource(connectedAnn, 0)).toBe('player')
})
