import { readFileSync } from 'node:fs'
import { describe, expect, it } from '@jest/globals'
import { OperatingError } from '../../../src/base/errors.ts'
import * as baseErrors from '../../../src/base/errors.ts'
import { isProblemCode, problemKind, problemTable, toProblem } from '../../../src/platform/http/problems.ts'
import { validate } from '../../../src/backend/api/validate.ts'
import { problemDocument } from '../../../src/backend/api/schemas/problem.ts'
import { startRequest } from '../../../src/backend/api/schemas/session.ts'
import { NoRegionError } from '../../../src/backend/regions/errors.ts'
import * as sessionErrors from '../../../src/backend/sessions/errors.ts'

function exportedErrors(module: Record<string, unknown>): OperatingError[] {
  return Object.values(module)
    .filter((value): value is new (message: string) => OperatingError => isErrorClass(value))
    .map((ErrorClass) => new ErrorClass('for the test'))
}

function isErrorClass(value: unknown): boolean {
  return typeof value === 'function' && value.prototype instanceof OperatingError
}

describe('the error table', () => {
  it('[HTTP-27] matches the one in docs/SPEC.md', () => {
    const spec = readFileSync(new URL('../../../docs/SPEC.md', import.meta.url), 'utf8')
    expect(spec).toContain(problemTable())
  })

  it('[HTTP-27] covers every error that a request can cause', () => {
    const codes = [...exportedErrors({ ...baseErrors, ...sessionErrors }), new NoRegionError('x')].map(
      ({ code }) => code,
    )
    expect(codes.length).toBeGreaterThan(5)
    expect(
      [...codes, 'region_name_reserved', 'registry_full'].filter((code) => !isProblemCode(code)),
    ).toEqual([])
  })

  it('[HTTP-27] gives each 429 and 503, and nothing else, a Retry-After', () => {
    const codes = problemTable().matchAll(/^\| `(\w+)` \| (\d+)/gm)
    for (const [, code = '', status] of codes) {
      expect(isProblemCode(code) && problemKind(code).retryAfterSeconds !== undefined).toBe(
        status === '503' || status === '429',
      )
    }
  })

  it('[HTTP-27] has a fixed detail for each 5xx, which replaces the error’s own message', () => {
    for (const [, code = '', status] of problemTable().matchAll(/^\| `(\w+)` \| (\d+)/gm)) {
      if (Number(status) >= 500)
        expect(isProblemCode(code) && problemKind(code).detail).toEqual(expect.any(String))
    }
  })
})

it('[HTTP-4] a field with a long name is rejected with a valid problem document that gives the reason', async () => {
  const body = { user_id: 'u', latencies_ms: { ['x'.repeat(3_000)]: 1 } }
  const error = await Promise.resolve()
    .then(() => validate(startRequest, body))
    .catch((thrown: unknown) => thrown)
  const { detail } = problemDocument.parse(toProblem(error, 'request').document)
  expect(detail).toContain('must be a region name')
})
