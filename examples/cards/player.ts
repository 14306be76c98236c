import { connect, GamemeshError, type GameSession, loginAsGuest, type StartOptions } from '@gamemesh/client'
import type { Profile } from './names.ts'
import type * as rules from './rules.js'

export type Cards = typeof rules & { profile: Profile }

const REQUEST_TIMEOUT_MS = 10_000

const hasCode = (error: unknown, code: string) => error instanceof GamemeshError && error.code === code

/** Gamemesh serves this page from any cluster, so the page has to ask. A real game knows how its servers are set up. */
export interface Server {
  readonly allows_guests: boolean
  /** Whether the console can kill a region, as it can under `npm start`. */
  readonly has_demo: boolean
}

export async function describeServer(): Promise<Server> {
  // iOS 15 has no `AbortSignal.timeout`.
  const request = new AbortController()
  setTimeout(
    () => request.abort(new Error('The server did not respond. Reload the page.')),
    REQUEST_TIMEOUT_MS,
  )

  const response = await fetch('cards/server', { signal: request.signal })
  if (!response.ok) throw new Error(`The server responded with ${response.status}. Reload the page.`)
  return response.json()
}

/** Each tab has its own sessionStorage, so two tabs are two players, and a reload keeps the player. */
export async function startSession(
  url: string,
  server: Server,
  options: StartOptions,
): Promise<GameSession<Cards>> {
  if (!server.allows_guests) return startWithoutLogin(url, options)

  const guest = await loginAsGuest(url, { storage: sessionStorage })
  const client = await connect(url, { token: guest.token })
  return client.start(guest.userId, options)
}

/** The open cluster of `npm start` accepts any ID. A real game does not need this fallback. */
async function startWithoutLogin(url: string, options: StartOptions): Promise<GameSession<Cards>> {
  sessionStorage['guest'] ??= `guest-${crypto.getRandomValues(new Uint32Array(2)).join('')}`
  const client = await connect(url)

  return client.start<Cards>(sessionStorage['guest'], options).catch((error) => {
    throw hasCode(error, 'unauthorized') ? new Error('This game needs GUESTS=true on the servers.') : error
  })
}
