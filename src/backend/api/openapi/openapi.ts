import { createDocument, type ZodOpenApiOperationObject, type ZodOpenApiPathsObject } from 'zod-openapi'
import type { Role } from '../../../platform/http/callers.ts'
import { MATCH_WEBHOOKS } from './match-operations.ts'
import { AUTH_ERRORS, OTHER_ERROR, RATE_LIMITED } from './operation-helpers.ts'
import { COMMON_OPERATIONS, MAIN_OPERATIONS } from './operations.ts'

export function openApiDocument(version: string, role: 'main' | 'regional'): object {
  const paths: ZodOpenApiPathsObject = {}
  const operations = role === 'main' ? [...COMMON_OPERATIONS, ...MAIN_OPERATIONS] : COMMON_OPERATIONS
  for (const { method, path, roles, acceptsServerToken = false, ...operation } of operations) {
    operation.responses = { ...operation.responses, default: OTHER_ERROR }
    paths[path] = {
      ...paths[path],
      [method]: roles ? withAuth(operation, roles, acceptsServerToken) : operation,
    }
  }
  return createDocument({
    openapi: '3.1.1',
    info: {
      title: 'Gamemesh',
      version,
      description: 'A backend for turn-based and party games whose matches outlast any server.',
      license: { name: 'MIT', identifier: 'MIT' },
    },
    servers: [{ url: '/', description: 'This server' }],
    tags: [
      { name: 'sessions', description: 'Game sessions. Any server can handle any session.' },
      { name: 'players', description: 'Scores and metadata. Every server returns the same data.' },
      { name: 'matches', description: 'Matchmaking tickets and matches. Any server can handle any match.' },
      { name: 'regions', description: 'Manage the regions and servers of the cluster.' },
      { name: 'server', description: 'Health checks, metrics and this OpenAPI document.' },
    ],
    components: {
      securitySchemes: {
        token: {
          type: 'http',
          scheme: 'bearer',
          description:
            'A player token from your login service or from guest login, or a game server or operator token from `gamemesh token`. A token is required if PLAYER_KEY is set. Even without PLAYER_KEY, operator-only routes require a token if the server listens on a non-loopback address.',
        },
        serverToken: {
          type: 'http',
          scheme: 'bearer',
          description: 'The `server_token` that the allocator received. It is valid for one match only.',
        },
      },
    },
    paths,
    webhooks: MATCH_WEBHOOKS,
  })
}

/** Adds the security scheme, the accepted roles, and the responses for authentication and rate limit errors. */
function withAuth(operation: ZodOpenApiOperationObject, roles: readonly Role[], acceptsServerToken: boolean) {
  return {
    ...operation,
    security: [
      ...(acceptsServerToken ? [{ serverToken: [] }] : []),
      ...(roles.length > 0 ? [{ token: [] }, {}] : []),
    ],
    'x-callers': acceptsServerToken ? [...roles, 'server-token'] : roles,
    responses: {
      ...((roles.includes('player') || acceptsServerToken) && { 429: RATE_LIMITED }),
      ...operation.responses,
      ...AUTH_ERRORS,
    },
  }
}
