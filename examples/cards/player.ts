import { connect, GamemeshError, type GameSession, loginAsGuest, type StartOptions } from '@gamemesh/client'
import type { Profile } from './names.ts'
import type * as rules from './rules.js'

export type Cards = typeof rules & { profile: Profile }

const hasCode = (error: unknown, code: string) => error instanceof GamemeshError && error.code === code

/** Each tab has its own sessionStorage, so two tabs are two players, and a reload keeps the player. */
export async function startSession(url: string, options: StartOptions): Promise<GameSession<Cards>> {
  try {
    const guest = await loginAsGuest(url, { storage: sessionStorage })
    const client = await connect(url, { token: guest.token })
    return await client.start(guest.userId, options)
  } catch (error) {
    if (!hasCode(error, 'guests_disabled')) throw error
    return startWithoutLogin(url, options)
  }
}

/** The open cluster of `npm start` accepts any ID. A real game does not need this fallback. */
async function startWithoutLogin(url: string, options: StartOptions): Promise<GameSession<Cards>> {
  sessionStorage['guest'] ??= `guest-${crypto.getRandomValues(new Uint32Array(2)).join('')}`
  const client = await connect(url)

  return client.start<Cards>(sessionStorage['guest'], options).catch((error) => {
    throw hasCode(error, 'unauthorized') ? new Error('This game needs GUESTS=true on the servers.') : error
  })
}
