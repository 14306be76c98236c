import { relative } from 'node:path'
import { readSkippedProjects } from './skipped-projects.ts'

const SLOWEST_FILES = 10

interface FileResult {
  readonly testFilePath: string
  readonly perfStats: { readonly runtime: number }
  readonly testResults: readonly { readonly fullName: string }[]
}

interface Results {
  readonly testResults: readonly FileResult[]
  readonly numPassedTests: number
  readonly numFailedTests: number
  /** The number of files that could not be loaded, or whose worker crashed. */
  readonly numRuntimeErrorTestSuites: number
}

/** Lists the slowest files and what was skipped. Ends with `N passed, N failed`, which `.ci/run` parses. */
export default class SummaryReporter {
  readonly #print: (line: string) => void

  constructor({ json }: { readonly json: boolean }) {
    this.#print = json ? console.error : console.log
  }

  onRunComplete(_contexts: unknown, results: Results): void {
    const failed = results.numFailedTests + results.numRuntimeErrorTestSuites
    const lines = [
      ...listSlowest(results.testResults),
      ...listSkippedTests(results.testResults),
      ...readSkippedProjects().map(({ message }) => message),
      `${results.numPassedTests} passed, ${failed} failed`,
    ]
    // Jest prints its own summary after it has called all other reporters.
    setImmediate(() => this.#print(lines.join('\n')))
  }
}

function listSlowest(files: readonly FileResult[]): string[] {
  if (files.length <= SLOWEST_FILES) return []

  const slowest = files.toSorted((a, b) => b.perfStats.runtime - a.perfStats.runtime).slice(0, SLOWEST_FILES)
  const lines = slowest.map(({ testFilePath, perfStats }) => {
    const seconds = (perfStats.runtime / 1000).toFixed(1)
    return `${seconds.padStart(7)} s  ${relative('', testFilePath)}`
  })
  return ['Slowest files:', ...lines]
}

/** A test that this machine cannot run has the reason in its title. */
function listSkippedTests(files: readonly FileResult[]): string[] {
  const titles = files.flatMap((file) => file.testResults.map((test) => test.fullName))
  const lines = titles.filter((title) => title.includes('(skipped: ')).map((title) => `  ${title}`)
  return lines.length === 0 ? [] : ['Skipped tests:', ...lines]
}
