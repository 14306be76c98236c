import { createDocument, type ZodOpenApiOperationObject, type ZodOpenApiPathsObject } from 'zod-openapi'
import type { Role } from '../../platform/http/callers.ts'
import { COMMON_OPERATIONS, MAIN_OPERATIONS, problemResponse } from './operations.ts'

export function openApiDocument(version: string, role: 'main' | 'regional'): object {
  const paths: ZodOpenApiPathsObject = {}
  const operations = role === 'main' ? [...COMMON_OPERATIONS, ...MAIN_OPERATIONS] : COMMON_OPERATIONS
  for (const { method, path, roles, ...operation } of operations)
    paths[path] = { ...paths[path], [method]: roles ? withAuth(operation, roles) : operation }
  return createDocument({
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
}

/** Adds the security scheme, the accepted roles, and the responses that other callers get. */
function withAuth(operation: ZodOpenApiOperationObject, roles: readonly Role[]) {
  return {
    ...operation,
    security: [{ token: [] }, {}],
    'x-callers': roles,
    responses: {
      ...(roles.includes('player') && { 429: problemResponse('The player sends too many requests.') }),
      ...operation.responses,
      401: problemResponse('The server is protected, and the request has no valid token.'),
      403: problemResponse('The token is not for this path, or names another user or region.'),
    },
  }
}
