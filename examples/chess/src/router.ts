import { describeError } from './errors.ts'
import { gameId, pageLink } from './links.ts'
import type { ChessMatch, ChessSession } from './types.ts'

export type Route =
  | { page: 'home' }
  | { page: 'loading' }
  | { page: 'game'; match: ChessMatch }
  | { page: 'error'; message: string }

/** Keeps the shown game in the address, so that a reload, the back button and a notification's link all work. */
export class Router {
  readonly #session: ChessSession
  readonly #listeners = new Set<() => void>()
  #route: Route = { page: gameId() ? 'loading' : 'home' }

  constructor(session: ChessSession) {
    this.#session = session
  }

  /** Follows the address and the session until the returned function is called. */
  start() {
    const load = () => void this.#load()
    load()
    addEventListener('popstate', load)

    // A live game arrives here, whether it comes from a button, a rematch or a reload.
    const removeListener = this.#session.on('match', (match) =>
      match.on('started', () => this.#showLive(match)),
    )

    return () => {
      removeEventListener('popstate', load)
      removeListener()
    }
  }

  readonly current = () => this.#route

  readonly subscribe = (listener: () => void) => {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** Opens one of the player's games or, without an ID, the home page. */
  go(matchId?: string) {
    pushAddress(matchId)
    void this.#load()
  }

  /** Shows a new daily game, even if it has no opponent yet. A live game shows itself when it starts. */
  showDaily(match: ChessMatch) {
    if (match.isAsync) this.#show(match)
  }

  #showLive(match: ChessMatch) {
    // A finished game arrives with a rematch offer, which must not interrupt another game.
    const isElsewhere = gameId() !== null && gameId() !== match.id
    if (match.status !== 'ended' || !isElsewhere) this.#show(match)
  }

  #show(match: ChessMatch) {
    pushAddress(match.id)
    this.#setRoute({ page: 'game', match })
  }

  async #load() {
    const id = gameId()
    if (!id) return this.#setRoute({ page: 'home' })

    const loading: Route = { page: 'loading' }
    this.#setRoute(loading)
    try {
      const match = await this.#session.open(id)
      if (this.#route === loading) this.#setRoute({ page: 'game', match })
      else if (gameId() !== id) match.close()
    } catch (error) {
      if (this.#route === loading) this.#setRoute({ page: 'error', message: describeError(error) })
    }
  }

  #setRoute(route: Route) {
    // The list reports changes to the games that are not on the screen.
    const previous = matchOf(this.#route)
    if (previous !== matchOf(route)) previous?.close()

    this.#route = route
    for (const listener of this.#listeners) listener()
  }
}

function matchOf(route: Route): ChessMatch | undefined {
  return route.page === 'game' ? route.match : undefined
}

function pushAddress(matchId: string | undefined) {
  const link = pageLink(matchId)
  if (link === location.href) return

  history.pushState(null, '', link)
  scrollTo(0, 0)
}
