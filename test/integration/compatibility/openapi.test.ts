import { describe, expect, it } from '@jest/globals'
import { openApiDocument } from '#src/backend/api/openapi/openapi.ts'
import { fixtures, readFixture, rejectBreakingChanges } from './fixtures.ts'
import { findBreakingChanges, type OpenApi } from './openapi-changes.ts'

const json = JSON.stringify(openApiDocument('0.0.0', 'main'))
const current: OpenApi = JSON.parse(json)

it.each(fixtures)('[UPG-172] the API has only grown since $version', (fixture) => {
  const recorded = readFixture(fixture, 'openapi.json') as OpenApi

  rejectBreakingChanges(fixture, findBreakingChanges(recorded, current))
})

describe('the comparison', () => {
  const START = 'paths /game/start post'
  const TICKET = 'components schemas TicketRequest'
  const MATCH = 'components schemas Match'

  /** Sets or deletes the value at a path of keys, and compares the result with the original. */
  function change(path: string, value: unknown): string[] {
    const document = JSON.parse(json)
    const keys = path.split(' ')
    const parent = keys.slice(0, -1).reduce((object, key) => object[key], document)
    parent[keys.at(-1) ?? ''] = value
    return findBreakingChanges(current, JSON.parse(JSON.stringify(document)))
  }

  it.each([
    ['paths /health', undefined, 'GET /health was removed'],
    [`${START} responses 201`, undefined, 'POST /game/start response.201 was removed'],
    [`${START} responses 429 headers`, undefined, '429.retry-after was removed'],
    [`${START} parameters`, [], 'header.idempotency-key was removed'],
    [`${START} parameters 0 required`, true, 'is now required'],
    [`${START} x-callers`, ['operator'], 'no longer allows player'],
    ['paths /game/regions get security', [{ token: [] }], 'now needs a token'],
    [`${TICKET} properties pool`, undefined, 'TicketRequest.pool was removed'],
    [`${TICKET} required`, ['queue'], 'TicketRequest.queue is now required'],
    [`${TICKET} properties skill maximum`, 10, 'skill changed its maximum'],
    [`${TICKET} properties queue minLength`, 3, 'queue changed its minLength'],
    [`${TICKET} properties queue pattern`, '^a', 'queue changed its pattern'],
    [`${TICKET} properties queue enum`, ['duel'], 'queue changed its enum'],
    [`${TICKET} properties pool default`, 'all', 'pool changed its default'],
    [`${TICKET} properties data type`, 'object', 'data changed its type'],
    [`${TICKET} properties latencies_ms additionalProperties maximum`, 1, 'changed its maximum'],
    ['components schemas StartRequest additionalProperties', false, 'changed its additionalProperties'],
    ['components schemas ProblemCode enum', ['internal'], 'no longer has the value "lobby_full"'],
    [`${MATCH} properties turn`, undefined, 'Match.turn was removed'],
    [`${MATCH} required`, [], 'Match.teams is now optional'],
    [`${MATCH} properties version type`, 'string', 'Match.version changed its type'],
    [`${MATCH} properties teams items items`, { type: 'object' }, 'Match.teams.items.items changed its type'],
    [`${MATCH} properties code`, { anyOf: [{ type: 'string' }, { type: 'null' }] }, 'to "null"'],
    ['components schemas MatchEndedEvent properties data properties left', undefined, 'left was removed'],
  ])('rejects setting %s to %j', (path, value, message) => {
    expect(change(path, value)).toContainEqual(expect.stringContaining(message))
  })

  it.each([
    ['paths /game/new', { get: { responses: {} } }],
    ['paths /api/servers', undefined],
    [`${START} responses 418`, {}],
    [`${TICKET} properties color`, { type: 'string' }],
    [`${TICKET} properties skill maximum`, 1e12],
    [`${TICKET} properties queue maxLength`, undefined],
    [`${TICKET} description`, 'Another description.'],
    ['components schemas StateRequest required', ['state']],
    [`${MATCH} properties color`, { type: 'string' }],
  ])('accepts setting %s to %j', (path, value) => {
    expect(change(path, value)).toEqual([])
  })
})
