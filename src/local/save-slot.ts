import { check } from '../client/arguments.ts'
import { errorWithCause, GamemeshError } from '../client/errors.ts'
import type { SaveStorage } from './options.ts'
import { newId } from './page-runtime.ts'
import { parseGame, type SavedGame, serializeGame } from './saved-game.ts'

/**
 * The place in the storage where one game is saved.
 *
 * Ann plays in one tab, and opens the game in a second one. If both kept running, a timer in the first tab would
 * overwrite the moves that she makes in the second. `localStorage` has no atomic update, so the tabs cannot safely take
 * turns. Instead, the tab that opened the game last owns it, and the other one stops.
 *
 * The owner's ID has its own key, so that opening a game never writes the save. If the first tab saves a move just as
 * the second one opens, the second tab finds that the save is not the one that it has read, and stops too.
 *
 * A browser needs a few milliseconds to show one tab's write to another. Only a script can open a game and move in two
 * tabs within that time. One of its moves is then lost, and at least one tab stops with the same error.
 */
export class SaveSlot {
  readonly #storage: SaveStorage | undefined
  readonly #saveKey: string
  readonly #ownerKey: string
  readonly #ownerId = newId()
  /** What this tab last read or wrote. */
  #json: string | undefined

  constructor(key: string, storage: SaveStorage | undefined) {
    check(typeof key === 'string', 'storageKey', 'be a string')
    check(!!storage || !!globalThis.document, 'storage', 'be set to use storageKey outside a page')
    this.#storage = storage
    this.#saveKey = `gamemesh-save:${key}`
    this.#ownerKey = `gamemesh-save-owner:${key}`
    this.#json = this.#getItem(this.#saveKey)
    check(typeof (this.#json ?? '') === 'string', 'storage', 'have a synchronous getItem method')
  }

  get isEmpty(): boolean {
    return this.#json === undefined
  }

  read(): SavedGame | undefined {
    return this.#json === undefined ? undefined : parseGame(this.#json)
  }

  claim(): void {
    this.#useStorage((storage) => storage.setItem(this.#ownerKey, this.#ownerId))
  }

  checkNoConflict(): void {
    if (this.#getItem(this.#ownerKey) !== this.#ownerId || this.#getItem(this.#saveKey) !== this.#json)
      throw new GamemeshError(
        'save_conflict',
        'This game was opened in another tab, or its save was deleted.',
      )
  }

  /** A write that fails leaves the previous save in place. */
  write(game: SavedGame): void {
    const json = serializeGame(game)
    this.checkNoConflict()
    this.#useStorage((storage) => storage.setItem(this.#saveKey, json))
    this.#json = json
  }

  #getItem(key: string): string | undefined {
    return this.#useStorage((storage) => storage.getItem(key) ?? undefined)
  }

  #useStorage<Result>(use: (storage: SaveStorage) => Result): Result {
    try {
      // Even reading the `localStorage` property throws if the browser blocks it.
      return use(this.#storage ?? localStorage)
    } catch (error) {
      const isFull = Object(error).name === 'QuotaExceededError'
      const message = isFull
        ? 'The game cannot be saved, because the storage is full. Free some space, and try again.'
        : 'The game cannot be saved, because the storage is blocked. Allow this site to store data, and try again.'
      throw errorWithCause('save_failed', message, error)
    }
  }
}
