import { createContext, Script } from 'node:vm'
import type { TestRules } from '../load-rules.ts'

const GAME_LIMIT_MS = 3_000
const PLAY = new Script('play()')

/**
 * Each time limit starts a thread, which costs more than a typical call, so a whole game shares one limit. If a game
 * exceeds it, that game starts over with a limit for each call, as do all later games. The results are the same.
 */
export class GameWatchdog {
  readonly #rules: TestRules
  readonly #context = createContext()
  #hasFired = false

  constructor(rules: TestRules) {
    this.#rules = rules
  }

  /** `play` can be interrupted anywhere, so it must have no side effects. */
  run<T>(play: (rules: TestRules) => T): T {
    if (this.#hasFired) return play(this.#rules)

    try {
      this.#context['play'] = () => play(withoutTimeLimits(this.#rules))
      return PLAY.runInContext(this.#context, { timeout: GAME_LIMIT_MS, displayErrors: false })
    } catch (error) {
      if (Object(error).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error
      this.#hasFired = true
      return play(this.#rules)
    }
  }
}

function withoutTimeLimits(rules: TestRules): TestRules {
  const { listMoves } = rules
  return {
    ...rules,
    listMoves: listMoves && ((viewJson, userId, nowMs) => listMoves(viewJson, userId, nowMs, Infinity)),
    createRunner(log) {
      const runner = rules.createRunner(log)
      return { run: (matchId, calls) => runner.run(matchId, calls, Infinity) }
    },
  }
}
