import { largestStateBytes, type MatchConfigs, MAX_STATE_BYTES, MAX_VIEW_BYTES } from '../match-config.ts'
import type { Match } from '../match.ts'

/** Room for two matches in which 100 players have the largest view, or for thousands of ordinary matches. */
const CAPACITY_IN_VIEWS = 250
/** Approximates the memory of a key, so that tiny views count too. */
const KEY_CHARACTERS = 100

/** Maps user IDs to views. A view that failed is undefined. */
export type Views = Map<string, string | undefined>

interface Entry {
  readonly stateJson: string
  readonly stateVersion: number
  readonly views: Views
  readonly characters: number
}

/** Keeps the views of each match's latest state, and evicts the matches that changed longest ago. */
export class ViewCache {
  readonly #entries = new Map<string, Entry>()
  readonly #maxCharacters: number
  #characters = 0

  constructor(queues: MatchConfigs) {
    const largestViewBytes = Math.min(Math.max(MAX_STATE_BYTES, largestStateBytes(queues)), MAX_VIEW_BYTES)
    this.#maxCharacters = CAPACITY_IN_VIEWS * largestViewBytes
  }

  get({ matchId, stateJson, stateVersion }: Match): Views {
    const entry = this.#entries.get(matchId)
    // A state whose write failed has the same version as the state that was committed instead.
    return entry?.stateVersion === stateVersion && entry.stateJson === stateJson ? entry.views : new Map()
  }

  set({ matchId, stateJson, stateVersion }: Match, views: Views): void {
    let characters = KEY_CHARACTERS + stateJson.length
    for (const view of views.values()) characters += KEY_CHARACTERS + (view?.length ?? 0)

    this.#delete(matchId)
    this.#entries.set(matchId, { stateJson, stateVersion, views, characters })
    this.#characters += characters
    while (this.#characters > this.#maxCharacters) this.#delete(this.#entries.keys().next().value as string)
  }

  #delete(matchId: string): void {
    this.#characters -= this.#entries.get(matchId)?.characters ?? 0
    this.#entries.delete(matchId)
  }
}
