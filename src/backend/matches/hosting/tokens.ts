import { createHmac, timingSafeEqual } from 'node:crypto'

/**
 * A server token contains its epoch, so that an outdated token can be distinguished from a forged token. It has two
 * signatures. The match's secret makes the first, which grants access. The cluster's token key makes the second, with
 * which a server rejects forgeries without reading the match.
 */
const SERVER_TOKEN = /^(gms_([1-9]\d{0,5})_[\w-]{43})_[\w-]{43}$/

export function serverToken(tokenKey: string, matchId: string, secret: string, epoch: number): string {
  return countersign(tokenKey, matchId, grant(secret, epoch))
}

export function joinToken(secret: string, epoch: number, userId: string): string {
  return sign(secret, ['join', epoch, userId])
}

/** Checks only the format. */
export function isServerToken(token: string): boolean {
  return SERVER_TOKEN.test(token)
}

/** Returns true if this cluster issued the token for the match. */
export function isIssuedFor(tokenKey: string, matchId: string, token: string): boolean {
  const [, granted] = SERVER_TOKEN.exec(token) ?? []
  return granted !== undefined && isEqual(token, countersign(tokenKey, matchId, granted))
}

/** Returns the token's epoch, or undefined if the token was not signed with `secret`. */
export function verifyServerToken(secret: string, token: string): number | undefined {
  const [, granted, digits] = SERVER_TOKEN.exec(token) ?? []
  return granted !== undefined && isEqual(granted, grant(secret, Number(digits))) ? Number(digits) : undefined
}

function grant(secret: string, epoch: number): string {
  return `gms_${epoch}_${sign(secret, ['server', epoch])}`
}

function countersign(tokenKey: string, matchId: string, granted: string): string {
  return `${granted}_${sign(tokenKey, [matchId, granted])}`
}

function sign(secret: string, fields: readonly (string | number)[]): string {
  return createHmac('sha256', secret).update(JSON.stringify(fields)).digest('base64url')
}

/** The strings must have the same length. */
function isEqual(a: string, b: string): boolean {
  return timingSafeEqual(Buffer.from(a), Buffer.from(b))
}
