import {
  connect,
  type GamemeshError,
  type GameSession,
  loginAsGuest,
  type StartOptions,
} from '@gamemesh/client'
import type { Move, view } from './rules.js'

export type View = ReturnType<typeof view>

/** Each tab has its own sessionStorage, so two tabs are two players, and a reload keeps the player. */
export async function startSession(
  url: string,
  options: StartOptions,
): Promise<GameSession<{ state: View; move: Move }>> {
  try {
    const guest = await loginAsGuest(url, { storage: sessionStorage })
    const client = await connect(url, { token: guest.token })
    return await client.start(guest.userId, options)
  } catch (error) {
    if ((error as GamemeshError).code !== 'guests_disabled') throw error
    return startWithoutLogin(url, options)
  }
}

/** The open cluster of `npm start` accepts any ID. A real game does not need this fallback. */
async function startWithoutLogin(
  url: string,
  options: StartOptions,
): Promise<GameSession<{ state: View; move: Move }>> {
  sessionStorage['guest'] ??= `guest-${crypto.getRandomValues(new Uint32Array(2)).join('')}`
  const client = await connect(url)

  return client
    .start<{ state: View; move: Move }>(sessionStorage['guest'], options)
    .catch((error: GamemeshError) => {
      throw error.code === 'unauthorized' ? new Error('This game needs GUESTS=true on the servers.') : error
    })
}
