import { writeSync } from 'node:fs'

const TIMEOUT_MINUTES = 15

interface TestFile {
  readonly path: string
}

/** Fails a run in which no file finishes for too long. A test's own timeout cannot interrupt an endless loop. */
export default class HangReporter {
  readonly #running = new Set<string>()
  #timer: NodeJS.Timeout | undefined

  onRunStart(): void {
    this.#timer = setTimeout(() => {
      const heading = `No test file has finished for ${TIMEOUT_MINUTES} minutes. Still running:`
      // Jest buffers `process.stderr` during a run, so a normal write would be lost on exit.
      writeSync(process.stderr.fd, `${[heading, ...this.#running].join('\n')}\n`)
      process.exit(1)
    }, TIMEOUT_MINUTES * 60_000)
  }

  onTestFileStart({ path }: TestFile): void {
    this.#running.add(path)
  }

  onTestFileResult({ path }: TestFile): void {
    this.#running.delete(path)
    this.#timer?.refresh()
  }

  onRunComplete(): void {
    clearTimeout(this.#timer)
  }
}
