import { describe, expect, it } from '@jest/globals'
import { OperatingError } from '#src/base/errors.ts'
import * as baseErrors from '#src/base/errors.ts'
import { isProblemCode, PROBLEM_KINDS, toProblem } from '#src/platform/http/problems.ts'
import { validate } from '#src/backend/api/validation/validate.ts'
import { problemDocument } from '#src/backend/schemas/problem.ts'
import { startRequest } from '#src/backend/schemas/session.ts'
import { NoRegionError } from '#src/backend/regions/errors.ts'
import * as sessionErrors from '#src/backend/sessions/errors.ts'

function exportedErrors(module: Record<string, unknown>): OperatingError[] {
  return Object.values(module)
    .filter((value): value is new (message: string) => OperatingError => isErrorClass(value))
    .map((ErrorClass) => new ErrorClass('for the test'))
}

function isErrorClass(value: unknown): boolean {
  return typeof value === 'function' && value.prototype instanceof OperatingError
}

describe('the error table', () => {
  const kinds = Object.entries(PROBLEM_KINDS)

  it('[HTTP-27] covers every error that a request can cause', () => {
    const codes = [...exportedErrors({ ...baseErrors, ...sessionErrors }), new NoRegionError('x')].map(
      ({ code }) => code,
    )
    expect(codes.length).toBeGreaterThan(5)
    expect(
      [...codes, 'region_name_reserved', 'registry_full'].filter((code) => !isProblemCode(code)),
    ).toEqual([])
  })

  it('[HTTP-27] sets Retry-After if and only if the status is 429 or 503', () => {
    expect(kinds.filter(([, kind]) => 'retryAfterSeconds' in kind)).toEqual(
      kinds.filter(([, { status }]) => status === 429 || status === 503),
    )
  })

  it('[HTTP-27] has a fixed detail for each 5xx, which replaces the error’s own message', () => {
    expect(kinds.filter(([, kind]) => kind.status >= 500 && !('detail' in kind))).toEqual([])
  })
})

it('[HTTP-2] a field with a long name is rejected with a valid problem document that gives the reason', async () => {
  const body = { user_id: 'u', latencies_ms: { ['x'.repeat(3_000)]: 1 } }
  const error = await Promise.resolve()
    .then(() => validate(startRequest, body))
    .catch((thrown: unknown) => thrown)
  const { detail } = problemDocument.parse(toProblem(error, 'request').document)
  expect(detail).toContain('must be a region name')
})
