import { createHash } from 'node:crypto'
import { Script } from 'node:vm'
import { type Logger, silentLogger } from '../../base/logger-port.ts'
import { threadCpuMs } from '../../platform/blocked-time.ts'
import { callRules } from '../matches/rules/calls.ts'
import type {
  CallResult,
  Failure,
  RulesCall,
  RulesModule,
  RulesRunner,
  Run,
} from '../matches/rules/rules-runner.ts'
import { createStackMapper, type RulesBundle, SCRIPT_NAME } from './bundle.ts'
import { RulesConsole } from './rules-console.ts'
import { VmContext } from './vm-context.ts'

/** Each time limit starts a thread. Calls share a limit until they have taken long enough to make that cost negligible. */
const BATCH_MS = 2

/** Compiles a bundle and loads it once. Throws if it is not a valid rules module. */
export function compileRules(bundle: RulesBundle): RulesModule {
  const script = new Script(bundle.code, { filename: SCRIPT_NAME })
  const mapStack = createStackMapper(bundle)

  const context = new VmContext(new RulesConsole(silentLogger))
  const failed = context.load(script)
  if (failed) {
    const [frame] = mapStack(failed.stack ?? '').split('\n')
    throw new Error(frame ? `${failed.failure}, ${frame}` : failed.failure)
  }

  return {
    digest: createHash('sha256').update(bundle.code).digest('hex'),
    hasSpectate: context.rules.spectate !== undefined,
    createRunner: (log) => new VmRunner(script, mapStack, log),
  }
}

/** Runs one queue's rules in a `node:vm` context, and replaces the context whenever a call may have damaged it. */
class VmRunner implements RulesRunner {
  readonly #script: Script
  readonly #mapStack: (stack: string) => string
  readonly #console: RulesConsole
  #context: VmContext | undefined

  constructor(script: Script, mapStack: (stack: string) => string, log: Logger) {
    this.#script = script
    this.#mapStack = mapStack
    this.#console = new RulesConsole(log)
    this.#reload()
  }

  run(matchId: string, calls: readonly RulesCall[], timeoutMs: number): Run {
    const context = this.#context
    if (!context) return { results: [{ isInterrupted: true }], cpuMs: 0, reloadMs: this.#reload() }

    const startCpuMs = threadCpuMs()
    const results: CallResult[] = []
    const isInTime = context.run(timeoutMs, () => {
      const startMs = performance.now()
      for (const [index, call] of calls.entries()) {
        if (index > 0 && (performance.now() - startMs > BATCH_MS || context.findChangedBuiltIn())) break
        results[index] = { isInterrupted: true }
        results[index] = callRules(context, call)
      }
    })
    const cpuMs = threadCpuMs() - startCpuMs
    this.#console.flush({ match_id: matchId })

    const changedKey = context.findChangedBuiltIn()
    const reloadMs = isInTime && changedKey === undefined ? 0 : this.#reload()

    // The last call may have returned, and left a promise callback that timed out.
    if (!isInTime) results.splice(-1, 1, { isInterrupted: true })
    else if (changedKey !== undefined) results.splice(-1, 1, changedBuiltIn(changedKey))
    return { results: results.map((result) => this.#withSourceLines(result)), cpuMs, reloadMs }
  }

  /** Returns the CPU time used. The module has loaded before, so only a frozen process can make a reload fail. */
  #reload(): number {
    const startCpuMs = threadCpuMs()
    const context = new VmContext(this.#console)
    const failure = context.load(this.#script)
    this.#context = failure ? undefined : context
    this.#console.flush({})
    return threadCpuMs() - startCpuMs
  }

  #withSourceLines(result: CallResult): CallResult {
    return 'failure' in result
      ? { ...result, stack: this.#mapStack(result.stack ?? '') || undefined }
      : result
  }
}

function changedBuiltIn(key: string): Failure {
  return {
    failure: `the rules overwrote the built-in "${key}"; validate a player's input before using it as a key`,
  }
}
