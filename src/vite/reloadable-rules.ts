import type { RulesModule, RulesRunner } from '../backend/matches/rules/rules-runner.ts'
import type { Logger } from '../base/logger-port.ts'

/** A rules module whose code can be replaced while its matches run. */
export class ReloadableRules implements RulesModule {
  readonly path: string
  /** Never changes, because a server advertises its digest only at startup. */
  readonly digest: string
  readonly #listeners: (() => void)[] = []
  #current: RulesModule

  constructor(path: string, initial: RulesModule) {
    this.path = path
    this.digest = initial.digest
    this.#current = initial
  }

  get hasSpectate(): boolean | undefined {
    return this.#current.hasSpectate
  }

  createRunner(log: Logger): RulesRunner {
    return this.#current.createRunner(log)
  }

  onReplaced(listener: () => void): void {
    this.#listeners.push(listener)
  }

  replace(next: RulesModule): void {
    this.#current = next
    for (const listener of this.#listeners) listener()
  }
}
