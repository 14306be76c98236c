import type { RequestHandler } from 'express'
import { z } from 'zod'
import { type FieldError, RequestRejectedError } from '../../../platform/http/problems.ts'
import { fieldErrors } from '../../schemas/problem.ts'

/** Returns the parsed input. Throws a 400 error that lists the invalid fields. */
export function validate<Schema extends z.ZodType>(schema: Schema, input: unknown): z.output<Schema> {
  const result = schema.safeParse(input)
  if (result.success) return result.data
  throw invalidFields(fieldErrors(result.error))
}

/** Rejects every query parameter. If a route ignored one, the request could change the wrong data. */
export const noQuery: RequestHandler = (req, _res, next) => {
  if (req.url.includes('?')) validate(EMPTY_QUERY, req.query)
  next()
}

const EMPTY_QUERY = z.strictObject({})

/** Returns a 400 error for a field. Use it for validation rules that a schema cannot express. */
export function invalidField(path: string, message: string): RequestRejectedError {
  return invalidFields([{ path, message }])
}

function invalidFields(errors: readonly FieldError[]): RequestRejectedError {
  const detail = errors.map(({ path, message }) => `${path} ${message}`).join('; ')
  return new RequestRejectedError('invalid_request', detail, { errors })
}
