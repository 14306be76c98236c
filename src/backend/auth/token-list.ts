import { z } from 'zod'
import type { AuthenticatedClaim, TokenAttributes } from './cluster-credentials.ts'

/**
 * The list of game server and operator tokens. It is an allowlist: a token with an ID is valid only while it is
 * listed. The list holds no MACs, so a token cannot be rebuilt from it without the cluster secret.
 */

/** This limit keeps the token list small, because every server reads the whole list on each poll. */
export const MAX_TOKENS = 500
/** How long an expired token stays in the list, so that an operator can see why the token stopped working. */
const KEEP_EXPIRED_MS = 86_400_000

const ROLES = ['game-server', 'operator', 'reader'] as const

// The schemas are loose, so that a rewrite keeps the fields and the roles of a newer version.
const tokenSchema = z.looseObject({
  id: z.number(),
  name: z.string(),
  role: z.string(),
  createdAtMs: z.number(),
  expiresAtMs: z.number().optional(),
})

const generationSchema = z.looseObject({
  /** Identifies the cluster secret that signed these tokens. */
  secretId: z.string(),
  tokens: z.array(tokenSchema),
})

export const tokenListSchema = z.looseObject({
  /** The highest ID issued. A token with a higher ID was issued after this copy of the list was read. */
  lastId: z.number(),
  current: generationSchema,
  /**
   * The tokens that were signed with the previous cluster secret. That secret stays valid for a minute after a renewal.
   */
  previous: generationSchema,
})

export type ListedToken = z.infer<typeof tokenSchema>
export type TokenList = z.infer<typeof tokenListSchema>
type Generation = TokenList['current']

const NO_GENERATION: Generation = { secretId: '', tokens: [] }
export const EMPTY_TOKEN_LIST: TokenList = { lastId: 0, current: NO_GENERATION, previous: NO_GENERATION }

/** Starts a new generation of tokens if the cluster secret has been renewed since the list was last written. */
export function forSecret(list: TokenList, secretId: string): TokenList {
  if (list.current.secretId === secretId) return list
  return { ...list, current: { ...NO_GENERATION, secretId }, previous: list.current }
}

export function hasExpired({ expiresAtMs }: TokenAttributes, nowMs: number): boolean {
  return expiresAtMs !== undefined && expiresAtMs <= nowMs
}

export interface TokenRequest {
  readonly name: string
  readonly role: (typeof ROLES)[number]
  readonly lifetimeMs?: number | undefined
}

export interface AddResult {
  readonly list: TokenList
  readonly token: ListedToken
  readonly isNew: boolean
}

/**
 * Adds a token. Other tokens with the same name stay valid. A repeated request for a non-expiring token returns the
 * existing token, so scripts can call `gamemesh token NAME` on every run.
 */
export function addToken(
  list: TokenList,
  { name, role, lifetimeMs }: TokenRequest,
  nowMs: number,
): AddResult {
  const listed = list.current.tokens
  const existing = listed.find(
    (token) => token.name === name && token.role === role && token.expiresAtMs === undefined,
  )
  if (existing && lifetimeMs === undefined) return { list, token: existing, isNew: false }

  const cutoffMs = listed.length < MAX_TOKENS ? nowMs - KEEP_EXPIRED_MS : nowMs
  const kept = listed.filter((token) => !hasExpired(token, cutoffMs))
  if (kept.length >= MAX_TOKENS)
    throw new Error(
      `the cluster has reached its limit of ${MAX_TOKENS} tokens; revoke one with \`gamemesh token --revoke NAME\``,
    )
  // Restoring a backup rolls back `lastId`, so an ID could be issued twice. Using the current time as a lower bound
  // keeps IDs unique.
  const id = Math.max(list.lastId + 1, nowMs)
  const expiry = lifetimeMs === undefined ? {} : { expiresAtMs: nowMs + lifetimeMs }
  const token = { id, name, role, createdAtMs: nowMs, ...expiry }
  const current = { ...list.current, tokens: [...kept, token] }
  return { list: { ...list, lastId: id, current }, token, isNew: true }
}

export interface RevokeResult {
  readonly list: TokenList
  readonly revoked: readonly ListedToken[]
}

/** Revokes every token with this name. */
export function revokeTokens(list: TokenList, name: string): RevokeResult {
  const withoutName = (generation: Generation) => ({
    ...generation,
    tokens: generation.tokens.filter((token) => token.name !== name),
  })
  return {
    list: { ...list, current: withoutName(list.current), previous: withoutName(list.previous) },
    revoked: list.current.tokens.filter((token) => token.name === name),
  }
}

export function hasKnownRole({ role }: ListedToken): boolean {
  return ROLES.some((known) => known === role)
}

/** Returns a function that checks a token against the list in constant time. */
export function revocationCheck({ current, previous }: TokenList): (claim: AuthenticatedClaim) => boolean {
  const ids = new Set([...current.tokens, ...previous.tokens].filter(hasKnownRole).map(({ id }) => id))
  // A temporary token has an expiration time but no ID. It cannot be revoked.
  return ({ id, expiresAtMs }) => (id === undefined ? expiresAtMs === undefined : !ids.has(id))
}
