import { checkToken } from './arguments.ts'

/** Where a guest is saved, such as `localStorage`. */
export type GuestStorage = Pick<Storage, 'getItem' | 'setItem'>

/** The response of `POST /game/guests`. */
export interface Identity {
  readonly user_id: string
  readonly token: string
  /** Added by the client if a server rejected the token the last time that one checked it. */
  readonly isRejected?: boolean
}

/** Rejected identities are kept, because they work again after the studio rolls back a wrong `PLAYER_KEY`. */
const MAX_IDENTITIES = 4

/**
 * A player's guest identities, oldest first. Nothing is cached, because other tabs share the storage. Storage
 * errors are ignored, so that a player whose browser blocks storage can still play.
 */
export class SavedGuests {
  readonly #name: string
  readonly #storage: () => GuestStorage | undefined

  constructor(key: string, storage: GuestStorage | undefined) {
    // The name leaves out the servers' addresses, which change as a game grows.
    this.#name = `gamemesh-guest:${key}`
    // Even reading the `localStorage` property can throw.
    this.#storage = () => storage ?? (globalThis.document && localStorage)
  }

  list(): Identity[] {
    try {
      const identities: Identity[] = JSON.parse(this.#storage()?.getItem(this.#name) ?? '[]')
      return identities.filter(({ user_id, token }) => user_id && checkToken(token))
    } catch {
      return []
    }
  }

  /** If the list is full, drops the second oldest identity. The oldest is the player's original one. */
  add(identity: Identity): void {
    const identities = [...this.list(), identity]
    if (identities.length > MAX_IDENTITIES) identities.splice(1, 1)
    this.#save(identities)
  }

  /** Does nothing if the identity has been forgotten in the meantime. */
  update(identity: Identity): void {
    this.#save(this.list().map((saved) => (saved.user_id === identity.user_id ? identity : saved)))
  }

  /** Does nothing if another tab has renewed the token in the meantime. */
  markRejected({ token }: Identity): void {
    this.#save(this.list().map((saved) => (saved.token === token ? { ...saved, isRejected: true } : saved)))
  }

  clear(): void {
    this.#save([])
  }

  #save(identities: readonly Identity[]): void {
    try {
      this.#storage()?.setItem(this.#name, JSON.stringify(identities))
    } catch {}
  }
}
