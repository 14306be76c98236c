// Uses only web APIs, so that it runs in both Node and workerd.

const HMAC = { name: 'HMAC', hash: 'SHA-256' }

export interface Join {
  /** The players' user IDs in turn order, joined by underscores. */
  readonly matchId: string
  readonly userId: string
}

/** Parses a path of the form `/<match ID>/<token>`. Returns undefined if the token's signature is invalid. */
export async function authenticate(path: string, playerKey: string): Promise<Join | undefined> {
  const [, matchId = '', token = ''] = path.split('/')
  const [header, claims = '', signature = ''] = token.split('.')

  const key = await crypto.subtle.importKey('raw', encode(playerKey), HMAC, false, ['verify'])
  const isValid = await crypto.subtle.verify(HMAC, key, decode(signature), encode(`${header}.${claims}`))
  if (!isValid) return undefined

  return { matchId, userId: JSON.parse(new TextDecoder().decode(decode(claims))).sub }
}

function encode(text: string) {
  return new TextEncoder().encode(text)
}

function decode(base64url: string) {
  return Uint8Array.fromBase64(base64url, { alphabet: 'base64url' })
}
