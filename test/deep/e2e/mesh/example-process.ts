import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { eventually } from '#support/eventually.ts'

const ROOT = new URL('../../../../', import.meta.url)
const USE_SOURCES = new URL('use-sources.ts', import.meta.url).href

/** Runs an example in a child process and communicates with it over standard input and output. */
export class ExampleProcess {
  readonly #child: ChildProcess
  readonly #lines: string[] = []
  readonly #waiters = new Set<() => void>()

  constructor(example: string, ...args: string[]) {
    const script = fileURLToPath(new URL('scripts/example.ts', ROOT))
    this.#child = spawn(process.execPath, ['--import', USE_SOURCES, script, example, ...args], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    if (!this.#child.stdout) throw new Error('no output to read')
    createInterface({ input: this.#child.stdout }).on('line', (line) => {
      this.#lines.push(line)
      for (const check of this.#waiters) check()
    })
  }

  get lines(): readonly string[] {
    return this.#lines
  }

  writeLine(line: string): void {
    this.#child.stdin?.write(`${line}\n`)
  }

  /** Waits for the first matching output line at or after index `from`. */
  waitForLine(pattern: RegExp, from = 0): Promise<RegExpExecArray> {
    return new Promise((resolve) => {
      const check = () => {
        for (const line of this.#lines.slice(from)) {
          const found = pattern.exec(line)
          if (!found) continue
          this.#waiters.delete(check)
          return resolve(found)
        }
      }
      this.#waiters.add(check)
      check()
    })
  }

  /** Repeats a command until its output matches the pattern. */
  async pollUntil(line: string, pattern: RegExp): Promise<void> {
    await eventually(`${line} prints ${pattern}`, async () => {
      const from = this.#lines.length
      this.writeLine(line)
      const reply = await this.waitForLine(/^.*$/, from)
      return pattern.test(reply[0])
    })
  }

  signal(name: NodeJS.Signals): void {
    this.#child.kill(name)
  }

  async ended(): Promise<number | null> {
    if (this.#child.exitCode === null && this.#child.signalCode === null) await once(this.#child, 'exit')
    return this.#child.exitCode
  }

  async stopped(): Promise<void> {
    this.signal('SIGKILL')
    await this.ended()
  }
}
