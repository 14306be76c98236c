import { Script } from 'node:vm'
import { BoundedMap } from '../../base/bounded-map.ts'
import { callRules, describeThrown } from '../matches/rules/calls.ts'
import type { CallResult, RulesCall } from '../matches/rules/rules-runner.ts'
import { SCRIPT_NAME } from './bundle.ts'
import type { Print } from './create-console.ts'
import { VmContext } from './vm-context.ts'

/** A server needs one instance. Each test match has its own, which is loaded again if it was evicted. */
const MAX_INSTANCES = 16

/** Loads and calls the instances of one rules module on the current thread, without a time limit. */
export class RulesInstances extends BoundedMap<number, VmContext> {
  /** Rules that have never created a promise cannot have left a callback behind. */
  usesPromises = false
  readonly #code: string
  readonly #createContext: () => VmContext
  #script: Script | undefined

  constructor(code: string, isDevelopment: boolean, print: Print) {
    super(MAX_INSTANCES)
    this.#code = code
    this.#createContext = () => new VmContext(print, isDevelopment)
  }

  load(instance: number): CallResult {
    const context = this.#createContext()
    try {
      context.load((this.#script ??= new Script(this.#code, { filename: SCRIPT_NAME })))
    } catch (error) {
      return describeThrown(error)
    }

    this.setAsNewest(instance, context)
    const exported = Object.entries(context.rules).filter(([, value]) => value !== undefined)
    return { json: JSON.stringify(exported.map(([name]) => name)) }
  }

  call(instance: number, call: RulesCall): CallResult | undefined {
    const context = this.get(instance)
    if (!context) return undefined

    if (this.size > 1) this.setAsNewest(instance, context)
    const result = callRules(context, call)
    if (this.usesPromises) context.runPromiseCallbacks()

    const key = context.findChangedBuiltIn()
    if (key === undefined) return result

    this.delete(instance)
    return {
      failure: `the rules overwrote the built-in "${key}"; validate a player's input before using it as a key`,
    }
  }
}
