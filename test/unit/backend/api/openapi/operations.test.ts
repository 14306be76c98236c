import { describe, expect, it } from '@jest/globals'
import { Ajv2020 } from 'ajv/dist/2020.js'
import type { Express, Router } from 'express'
import { registerRequest } from '#src/backend/schemas/region.ts'
import { userId } from '#src/backend/schemas/session.ts'
import { PROBLEM_KINDS } from '#src/platform/http/problems.ts'
import { fixture, get, post } from '#support/backend/api-fixture.ts'

interface Operation {
  readonly operationId: string
  readonly tags: readonly string[]
  readonly parameters?: ReadonlyArray<{ readonly in: string; readonly name: string }>
  readonly responses: Readonly<Record<string, { readonly content?: object }>>
}

interface Schema {
  readonly enum?: readonly string[]
  readonly properties?: Readonly<Record<string, object>>
}

interface OpenApiDocument {
  readonly tags: ReadonlyArray<{ readonly name: string }>
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> }
}

/** Web pages, and the private routes of the console and the card game. */
const UNDOCUMENTED_PATH = /^\/(|console|lab|cards|cards\/server|docs|docs\/.+|api\/console)$/

async function fetchDocument(app: Express): Promise<OpenApiDocument> {
  return (await get(app, '/openapi.json').expect(200)).body
}

function listOperations({ paths }: OpenApiDocument) {
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ ...operation, method, path })),
  )
}

/** Returns routes as `get /game/sessions/{session_id}`. */
function listRoutes(router: Pick<Router, 'stack'>): string[] {
  return router.stack.flatMap(({ route, handle }) => {
    if (!route) return 'stack' in handle ? listRoutes(handle as Router) : []
    if (UNDOCUMENTED_PATH.test(route.path)) return []
    const path = route.path.replaceAll(/:(\w+)/g, '{$1}')
    // The handlers for `all` and `head` only respond with 405.
    const methods = route.stack.map(({ method }) => method).filter((method) => method && method !== 'head')
    return [...new Set(methods)].map((method) => `${method} ${path}`)
  })
}

describe.each(['main', 'regional'] as const)('the OpenAPI document of a %s server', (role) => {
  const { app } = fixture(role)

  it('[HTTP-31] lists exactly the API routes of the app', async () => {
    const documented = listOperations(await fetchDocument(app)).map(({ method, path }) => `${method} ${path}`)
    expect(documented).toContain('post /game/start')
    expect(documented.toSorted()).toEqual(listRoutes(app.router).toSorted())
  })

  it('[HTTP-31] declares exactly the tags that it uses', async () => {
    const document = await fetchDocument(app)
    const used = listOperations(document).flatMap(({ tags }) => tags)
    expect(new Set(document.tags.map(({ name }) => name))).toEqual(new Set(used))
  })

  it('[HTTP-31] gives each operation a unique ID, its path parameters and a default error', async () => {
    const operations = listOperations(await fetchDocument(app))
    expect(new Set(operations.map(({ operationId }) => operationId)).size).toBe(operations.length)
    for (const { path, parameters = [], responses } of operations) {
      const declared = parameters.filter((parameter) => parameter.in === 'path').map(({ name }) => name)
      expect([path, declared]).toEqual([path, path.match(/(?<=\{)\w+/g) ?? []])
      expect(responses['default']?.content).toHaveProperty(['application/problem+json'])
    }
  })
})

describe('the schemas of the OpenAPI document', () => {
  const { app } = fixture()

  async function compileField(component: string, field: string) {
    const schema = (await fetchDocument(app)).components.schemas[component]?.properties?.[field]
    if (!schema) throw new Error(`${component} has no field ${field}`)
    return new Ajv2020({ strict: false, formats: { uri: true } }).compile(schema)
  }

  it('[HTTP-31] list every problem code', async () => {
    const { schemas } = (await fetchDocument(app)).components
    expect(schemas['ProblemCode']?.enum).toEqual(Object.keys(PROBLEM_KINDS))
  })

  it('[HTTP-31] agree with the server on which user IDs are blank', async () => {
    const { schemas } = (await fetchDocument(app)).components
    const isValid = new Ajv2020({ strict: false }).compile(schemas['UserId'] ?? false)
    const characters = Array.from({ length: 0x3100 }, (_, code) => String.fromCharCode(code))
    const ids = [...characters, '\ufeff', '\u00a0\u2003', '\u00a0a\u2003']
    expect(ids.filter((id) => isValid(id) !== userId.safeParse(id).success)).toEqual([])
  })

  it.each([
    ['base_url', 'http://asia:65535', true],
    ['base_url', 'http://asia:65536', false],
    ['base_url', 'http://169.254.0.1', false],
    ['player_url', 'http://169.254.0.1', true],
  ])('[HTTP-31] agree with the server on the %s %s', async (field, url, isAccepted) => {
    const isValid = await compileField('RegisterRequest', field)
    const body = { region: 'asia', base_url: 'http://asia', [field]: url }
    const { status } = await post(app, '/api/regions/register', body)
    expect([isValid(url), status]).toEqual([isAccepted, isAccepted ? 200 : 400])
  })

  it('[HTTP-31] state the defaults that the server applies to a registration', async () => {
    const { properties } = (await fetchDocument(app)).components.schemas['RegisterRequest'] ?? {}
    const parsed = registerRequest.parse({ region: 'asia', base_url: 'http://asia' })
    for (const field of ['instance', 'interval_seconds', 'draining'] as const)
      expect(properties?.[field]).toMatchObject({
        description: expect.stringContaining(`Defaults to \`${parsed[field]}\`.`),
      })
  })
})
