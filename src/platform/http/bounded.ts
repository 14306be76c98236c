import { z } from 'zod'

/**
 * Length limits for untrusted input. Do not use zod's `min`, `max` or `length` on strings and arrays: they run on any value with
 * a `length` property, even after the type check has failed, and `{"length":{"toString":1}}` makes them throw. A refinement
 * runs only on a value of the right type.
 */

export function boundedString(maxLength: number) {
  return z
    .string('must be a string')
    .refine((value) => value.length <= maxLength, `must be at most ${maxLength} characters long`)
    .meta({ maxLength })
}

export function boundedArray<Item extends z.ZodType>(item: Item, maxItems: number) {
  const array = z
    .array(item, 'must be an array')
    .refine((items) => items.length <= maxItems, `must have at most ${maxItems} items`)
    .meta({ maxItems })
  // zod validates every item before the length, so a long array is first truncated to one item over the limit.
  return z.preprocess((value) => (Array.isArray(value) ? value.slice(0, maxItems + 1) : value), array)
}
