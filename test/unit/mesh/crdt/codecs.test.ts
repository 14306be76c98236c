import { expect, it } from '@jest/globals'
import { jsonCodec } from '#src/mesh/crdt/codecs.ts'

const nested = (depth: number) => '['.repeat(depth) + ']'.repeat(depth)

it('the JSON codec rejects values nested more than 128 levels deep', () => {
  expect(jsonCodec.decode(jsonCodec.encode(JSON.parse(nested(128))))).toEqual(JSON.parse(nested(128)))
  expect(() => jsonCodec.encode(JSON.parse(nested(129)))).toThrow('at most 128 levels')
  expect(jsonCodec.decode(Buffer.from(nested(129)))).toBeUndefined()
})
