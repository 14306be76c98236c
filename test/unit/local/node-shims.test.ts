import * as crypto from 'node:crypto'
import { types } from 'node:util'
import { expect, it } from '@jest/globals'
import * as shims from '#src/local/node-shims.ts'

it('[LOCAL-1881] the HMAC gives the same random numbers as in Node', () => {
  const draw = ({ createHmac }: Pick<typeof shims, 'createHmac'>) =>
    createHmac('sha256', 'seed é').update('draw 1').digest().readUIntBE(6, 6)
  expect(draw(shims)).toBe(draw(crypto))
})

it('sizes are counted in bytes', () => {
  expect(shims.Buffer.byteLength('a€😀')).toBe(8)
})

it.each(['isDate', 'isMap', 'isSet'] as const)('%s agrees with Node', (name) => {
  const values = [new Date(), new Map(), new Set(), {}, null]
  expect(values.map(shims.types[name])).toEqual(values.map((value) => types[name](value)))
})
