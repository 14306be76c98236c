import type { z } from 'zod'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import { MAX_FIELD_PATH_LENGTH } from './schemas/problem.ts'

/** A body can have thousands of errors. The first few are enough to fix it. */
const MAX_FIELD_ERRORS = 8

/** Returns the parsed input without unknown fields, or throws a 400 that names the invalid ones. */
export function validate<Schema extends z.ZodType>(schema: Schema, input: unknown): z.output<Schema> {
  const result = schema.safeParse(input)
  if (result.success) return result.data
  const errors = result.error.issues.slice(0, MAX_FIELD_ERRORS).map(({ path, message }) => ({
    path: path.join('.').slice(0, MAX_FIELD_PATH_LENGTH),
    message,
  }))
  const detail = errors.map(({ path, message }) => `${path} ${message}`).join('; ')
  throw new RequestRejectedError('invalid_request', detail, { errors })
}
