import { readSkippedProjects } from './skipped-projects.ts'

interface Results {
  readonly numPassedTests: number
  readonly numFailedTests: number
  /** The number of files that could not be loaded, or whose worker crashed. */
  readonly numRuntimeErrorTestSuites: number
}

/** Ends the output with `N passed, N failed`, which `.ci/run` parses. */
export default class CountReporter {
  readonly #print: (line: string) => void

  constructor({ json }: { readonly json: boolean }) {
    this.#print = json ? console.error : console.log
  }

  onRunComplete(_contexts: unknown, results: Results): void {
    const failed = results.numFailedTests + results.numRuntimeErrorTestSuites
    const lines = [
      ...readSkippedProjects().map(({ message }) => message),
      `${results.numPassedTests} passed, ${failed} failed`,
    ]
    // Jest prints its own summary after it has called all other reporters.
    setImmediate(() => this.#print(lines.join('\n')))
  }
}
