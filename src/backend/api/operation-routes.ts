import { z } from 'zod'
import { createDocument, type ZodOpenApiOperationObject, type ZodOpenApiPathsObject } from 'zod-openapi'
import type { Callers } from '../../platform/http/callers.ts'
import { DOCS_PAGE, DOCS_SCRIPT } from './docs-page.ts'
import { DOCS_PAGE_HEADERS } from '../../platform/http/page-headers.ts'
import { HTML, JAVASCRIPT, type Route, textRoute } from '../../platform/http/router.ts'
import { JSON_TYPE } from '../../platform/http/headers.ts'
import { jsonAnswer, problemAnswer } from './common.ts'
import type { Readiness } from './ports.ts'

const healthAnswer = z.strictObject({ status: z.literal('ok') }).meta({ id: 'Health' })

const HEALTHY = { status: 200, body: { status: 'ok' } } as const

export const healthRoute: Route = {
  method: 'GET',
  path: '/health',
  callers: 'everyone',
  quiet: true,
  operation: {
    operationId: 'health',
    summary: 'Whether the process runs, whatever it depends on',
    tags: ['server'],
    responses: { 200: jsonAnswer('It runs.', healthAnswer) },
  },
  handle: () => HEALTHY,
}

const readyAnswer = z
  .strictObject({
    status: z.enum(['ready', 'unready']),
    checks: z.record(z.string(), z.string()).meta({
      description: 'Each thing the server needs: "ok", or what is wrong with it.',
      example: { store: 'ok' },
    }),
  })
  .meta({ id: 'Readiness' })

export function readyRoute(readiness: Readiness): Route {
  return {
    method: 'GET',
    path: '/ready',
    callers: 'everyone',
    quiet: true,
    operation: {
      operationId: 'ready',
      summary: 'Whether the server can serve requests now, and what is missing',
      tags: ['server'],
      responses: {
        200: jsonAnswer('It can.', readyAnswer),
        503: jsonAnswer('Something is missing.', readyAnswer),
      },
    },
    async handle({ context }) {
      const checks = await readiness.check(context.deadline)
      const isReady = Object.values(checks).every((state) => state === 'ok')
      return isReady
        ? { status: 200, body: { status: 'ready', checks } }
        : { status: 503, headers: { 'retry-after': '1' }, body: { status: 'unready', checks } }
    },
  }
}

/** Describes the other routes and itself. */
export function openApiRoute(others: readonly Route[], version: string): Route {
  let text: string | undefined
  const route: Route = {
    method: 'GET',
    path: '/openapi.json',
    callers: 'everyone',
    operation: {
      operationId: 'openapi',
      summary: 'This document',
      tags: ['server'],
      responses: { 200: jsonAnswer('OpenAPI 3.1.', z.looseObject({ openapi: z.string() })) },
    },
    handle: () => {
      text ??= openApiText([...others, route], version)
      return { status: 200, body: text, contentType: JSON_TYPE }
    },
  }
  return route
}

function openApiText(routes: readonly Route[], version: string): string {
  const paths: ZodOpenApiPathsObject = {}
  for (const { method, path, callers, operation } of routes) {
    if (!operation) continue
    const described = callers === 'everyone' ? operation : withCallers(operation, callers)
    paths[path] = { ...paths[path], [method.toLowerCase()]: described }
  }
  const document = createDocument({
    openapi: '3.1.1',
    info: {
      title: 'Gamemesh',
      version,
      description: 'Places players’ game sessions in the best region and never loses one.',
      license: { name: 'MIT', identifier: 'MIT' },
    },
    servers: [{ url: '/', description: 'This server' }],
    tags: [
      { name: 'sessions', description: 'Players’ sessions, at any server' },
      { name: 'regions', description: 'The regional servers, at the main server' },
      { name: 'server', description: 'The server itself' },
    ],
    components: {
      securitySchemes: {
        token: {
          type: 'http',
          scheme: 'bearer',
          description: 'Needed once PLAYER_KEY is set: a token of the login service, or of an operator.',
        },
      },
    },
    paths,
  })
  return JSON.stringify(document)
}

/** Adds the token, the callers whose tokens are accepted, and the refusals of all others. */
function withCallers(operation: ZodOpenApiOperationObject, callers: Exclude<Callers, 'everyone'>) {
  return {
    ...operation,
    security: [{ token: [] }, {}],
    'x-callers': callers,
    responses: {
      ...(callers.includes('player') && { 429: problemAnswer('The player sends too many requests.') }),
      ...operation.responses,
      401: problemAnswer('The server is protected, and the request has no valid token.'),
      403: problemAnswer('The token is not for this path, or names another user or region.'),
    },
  }
}

export const docsRoutes: readonly Route[] = [
  textRoute('/docs', HTML, DOCS_PAGE, DOCS_PAGE_HEADERS),
  textRoute('/docs/show.js', JAVASCRIPT, DOCS_SCRIPT),
]
