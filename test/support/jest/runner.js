// JavaScript, because this package has no type declarations.
import { createRunner } from 'jest-light-runner'

/** Runs test files in ordinary Node processes, which strip types themselves and load each module only once. */
const LightRunner = createRunner({ runtime: 'child_process' })

/** Divides the test files among pools of workers. */
export default class Runner {
  #config

  constructor(globalConfig) {
    this.#config = globalConfig
  }

  async runTests(tests, watcher, onStart, onResult, onFailure) {
    const report = (test, result) => onResult(test, markIfSkipped(result))
    const run = (files, maxWorkers) =>
      new LightRunner({ ...this.#config, maxWorkers }).runTests(files, watcher, onStart, report, onFailure)

    const workers = this.#config.maxWorkers
    if (workers === 1) {
      // With `--runInBand`, the light runner crashes unless it gets one project at a time.
      for (const files of Map.groupBy(tests, (test) => test.context).values()) await run(files, 1)
      return
    }

    // The unit tests use the CPU while the others wait for servers. They get fewer workers, because each worker
    // compiles the same code again.
    const unitTests = tests.filter(isUnitTest)
    const otherTests = tests.filter((test) => !isUnitTest(test) && !isRestoreTest(test))
    await Promise.all([run(unitTests, Math.max(2, workers - 1)), run(otherTests, workers)])

    // Only one Cassandra cluster of several nodes runs at a time. A restore keeps its cluster for so long that the
    // tests that wait for their own would time out, so each restore runs alone.
    for (const test of tests.filter(isRestoreTest)) await run([test], workers)
  }
}

function isUnitTest(test) {
  return test.context.config.displayName.name === 'unit'
}

function isRestoreTest(test) {
  return /own-cluster[\\/]restore[\\/]/.test(test.path)
}

/** Without this mark, Jest prints PASS for a file in which no test ran. */
function markIfSkipped(result) {
  return { ...result, skipped: result.numPassingTests + result.numFailingTests === 0 }
}
