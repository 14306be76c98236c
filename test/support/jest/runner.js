// JavaScript, because this package has no type declarations.
import { createRunner } from 'jest-light-runner'

/** Runs test files in ordinary Node processes, which strip types themselves and load each module only once. */
export default class Runner extends createRunner({ runtime: 'child_process' }) {
  #isInBand

  constructor(globalConfig, ...rest) {
    super(globalConfig, ...rest)
    this.#isInBand = globalConfig.maxWorkers === 1
  }

  async runTests(tests, watcher, onStart, onResult, onFailure) {
    const report = (test, result) => onResult(test, markIfSkipped(result))
    // With `--runInBand`, the base class crashes unless it gets one project at a time.
    const batches = this.#isInBand ? Map.groupBy(tests, (test) => test.context).values() : [tests]
    for (const batch of batches) await super.runTests(batch, watcher, onStart, report, onFailure)
  }
}

/** Without this mark, Jest prints PASS for a file in which no test ran. */
function markIfSkipped(result) {
  return { ...result, skipped: result.numPassingTests + result.numFailingTests === 0 }
}
