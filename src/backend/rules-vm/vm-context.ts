import { types } from 'node:util'
import { constants, type Context, createContext, Script } from 'node:vm'
import { parseWithEscapedKeys } from '../../base/exact-json.ts'
import { describeThrown, fixedRandom, type Realm } from '../matches/rules/calls.ts'
import type { Failure } from '../matches/rules/rules-runner.ts'
import type { Rules } from '../matches/rules/rules.ts'
import { limitArrays } from './array-limit.ts'
import { findBuiltIns, sealBuiltIns } from './built-ins.ts'
import { EXPORTS_NAME } from './bundle.ts'
import { type GlobalsHost, installGlobals } from './globals.ts'
import { catchRejections, hasAsyncHooks } from './promises.ts'
import type { RulesConsole } from './rules-console.ts'

/** Generous, so that a server also starts on a busy machine. */
const LOAD_TIMEOUT_MS = 5_000

const INSTALL_GLOBALS = new Script(`(${installGlobals.toString()})`)
const LIMIT_ARRAYS = new Script(`'use strict'; (${limitArrays.toString()})()`)
const RUN_WORK = new Script('gamemeshWork()')

let emptyContext: Context | undefined

/** One instance of a rules module, with its own global object and built-ins. */
export class VmContext implements Realm {
  // `afterEvaluate` runs promise callbacks within the time limit.
  readonly #global: Context = createContext(constants.DONT_CONTEXTIFY, { microtaskMode: 'afterEvaluate' })
  /** Saved, because the rules may replace `Math.random` with their own generator. */
  readonly #mathRandom: () => number
  #nowMs = 0
  #random = fixedRandom()
  #findChangedBuiltIn: (() => string | undefined) | undefined

  constructor(output: RulesConsole) {
    INSTALL_GLOBALS.runInContext(this.#global)({
      nowMs: () => this.#nowMs,
      random: () => this.#random(),
      print: (values) => output.print(values),
    } satisfies GlobalsHost)
    LIMIT_ARRAYS.runInContext(this.#global)
    this.#mathRandom = this.#global['Math'].random
    catchRejections(this.#global['Promise'].prototype, (message) => output.reportRejection(message))
  }

  get rules(): Rules {
    return this.#global[EXPORTS_NAME]
  }

  /** Runs the module's top-level code. The built-ins are sealed afterward, so that the module can install polyfills. */
  load(script: Script): Failure | undefined {
    const builtIns = findBuiltIns(this.#global)

    let failure: Failure | undefined
    const isInTime = this.run(LOAD_TIMEOUT_MS, () => {
      try {
        script.runInContext(this.#global, { displayErrors: false })
        checkExports(this.rules)
      } catch (error) {
        failure = describeThrown(error)
      }
    })
    if (!isInTime) return { failure: `its top-level code ran for more than ${LOAD_TIMEOUT_MS} ms` }

    this.#findChangedBuiltIn = sealBuiltIns(builtIns)
    return failure
  }

  /** Returns false if `work` was interrupted. It can be interrupted anywhere, so it must not change the server's state. */
  run(timeoutMs: number, work: () => void): boolean {
    // Node aborts if a timeout interrupts a promise callback that async hooks track. To keep such callbacks
    // from running at all, the work then starts in another context.
    const entry = hasAsyncHooks() ? (emptyContext ??= createContext()) : this.#global
    entry['gamemeshWork'] = work

    try {
      RUN_WORK.runInContext(entry, timeoutMs === Infinity ? {} : { timeout: timeoutMs })
      return true
    } catch (error) {
      if (Object(error).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return false
      throw error
    }
  }

  findChangedBuiltIn(): string | undefined {
    return this.#findChangedBuiltIn?.()
  }

  parse(json: string): unknown {
    return parseWithEscapedKeys(json, undefined, this.#global['JSON'])
  }

  enter(nowMs: number, random: () => number): () => number {
    this.#nowMs = nowMs
    this.#random = random
    return this.#mathRandom
  }
}

function checkExports(rules: unknown): void {
  for (const name of ['reduce', 'view', 'spectate']) {
    const exported: unknown = Object(rules)[name]
    if (name === 'spectate' && exported === undefined) continue
    if (typeof exported !== 'function' || types.isAsyncFunction(exported))
      throw new TypeError(`it must export a synchronous function named ${name}`)
  }
}
