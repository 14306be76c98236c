import type { z } from 'zod'
import { parseJson } from '../../../base/exact-json.ts'
import { type Caller, checkUser } from '../../../platform/http/callers.ts'
import { parseJsonObject } from '../../../platform/http/middleware/body.ts'
import { invalidField, validate } from './validate.ts'

/** Rejects JSON numbers that would lose precision. */
export function parseBody<Schema extends z.ZodType>(schema: Schema, bytes: Uint8Array): z.output<Schema> {
  return validate(schema, parseJsonObject(bytes, parseJson))
}

/** Returns the user ID of the match member on whose behalf the request is made. Only a player can omit `user_id`. */
export function memberId(caller: Caller, requested: string | undefined): string {
  const userId = requested ?? (caller.kind === 'player' ? caller.userId : undefined)
  if (userId === undefined) throw invalidField('user_id', 'is required without a player token')
  checkUser(caller, userId)
  return userId
}
