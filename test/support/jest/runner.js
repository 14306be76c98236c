// JavaScript, because this package has no type declarations.
import { createRunner } from 'jest-light-runner'

/** Runs test files in ordinary Node processes, which strip types themselves and load each module only once. */
export default class Runner extends createRunner({ runtime: 'child_process' }) {
  runTests(tests, watcher, onStart, onResult, onFailure) {
    const report = (test, result) => onResult(test, markIfSkipped(result))
    return super.runTests(tests, watcher, onStart, report, onFailure)
  }
}

/** Without this mark, Jest prints PASS for a file in which no test ran. */
function markIfSkipped(result) {
  return { ...result, skipped: result.numPassingTests + result.numFailingTests === 0 }
}
