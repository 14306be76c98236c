import { types } from 'node:util'
import { constants, type Context, createContext, Script } from 'node:vm'
import { parseWithEscapedKeys } from '../../base/exact-json.ts'
import { fixedRandom, type Realm } from '../matches/rules/calls.ts'
import type { Rules } from '../matches/rules/rules.ts'
import { limitArrays } from './array-limit.ts'
import { findBuiltIns, lockBuiltIns } from './built-ins.ts'
import { EXPORTS_NAME } from './bundle.ts'
import { createDevelopmentConsole, createProductionConsole, type Print } from './create-console.ts'
import { type GlobalsHost, installGlobals } from './globals.ts'

const INSTALL_GLOBALS = new Script(`(${installGlobals.toString()})`)
const LIMIT_ARRAYS = new Script(`'use strict'; (${limitArrays.toString()})()`)
const EMPTY = new Script('')

/** One instance of a rules module, with its own global object and built-ins. */
export class VmContext implements Realm {
  readonly isDevelopment: boolean
  // `afterEvaluate` gives the context its own queue of promise callbacks, which runs after each script.
  readonly #global: Context = createContext(constants.DONT_CONTEXTIFY, { microtaskMode: 'afterEvaluate' })
  /** Saved, because the rules may replace `Math.random` with their own generator. */
  readonly #mathRandom: () => number
  readonly #enableArrayLimit: () => void
  #nowMs = 0
  #random = fixedRandom()
  #findChangedBuiltIn: (() => string | undefined) | undefined

  constructor(print: Print, isDevelopment: boolean) {
    this.isDevelopment = isDevelopment
    INSTALL_GLOBALS.runInContext(this.#global)({
      nowMs: () => this.#nowMs,
      random: () => this.#random(),
      console: isDevelopment ? createDevelopmentConsole(print) : createProductionConsole(print),
    } satisfies GlobalsHost)
    this.#enableArrayLimit = LIMIT_ARRAYS.runInContext(this.#global)
    this.#mathRandom = this.#global['Math'].random
  }

  get rules(): Rules {
    return this.#global[EXPORTS_NAME]
  }

  /** Runs the module's top-level code. The built-ins are locked afterward, so that the module can install polyfills. */
  load(script: Script): void {
    const builtIns = findBuiltIns(this.#global)
    script.runInContext(this.#global, { displayErrors: false })
    checkExports(this.rules)
    // Top-level code has no input from players, so it can prepare a list of any length.
    this.#enableArrayLimit()
    this.#findChangedBuiltIn = lockBuiltIns(builtIns)
  }

  /** Call this within the time limit of the call that may have left them behind. */
  runPromiseCallbacks(): void {
    EMPTY.runInContext(this.#global)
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
