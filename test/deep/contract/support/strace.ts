import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { eventually } from '#support/eventually.ts'

/** One system call. All threads use the same clock, so calls from different threads can be ordered. */
export interface SystemCall {
  readonly name: string
  readonly arguments: string
  readonly result: number
  readonly startedS: number
  readonly endedS: number
}

/** Traces the system calls of a process for its whole lifetime. */
export class Trace {
  readonly #folder: string

  constructor(folder: string) {
    this.#folder = folder
  }

  /**
   * Returns the arguments to prepend to the traced command. The tracer runs as a separate process, so signals reach the
   * traced process directly. Each thread logs to a separate file, so lines never interleave. Selected calls can be
   * delayed.
   */
  command(
    calls: readonly string[],
    delayed: { readonly calls: readonly string[]; readonly ms: number },
  ): string[] {
    const files = join(this.#folder, 'thread')
    const delay = `inject=${delayed.calls.join(',')}:delay_enter=${delayed.ms * 1000}`
    const output = ['-D', '-ff', '-ttt', '-T', '-yy', '-s', '48', '-o', files]
    return ['strace', ...output, '-e', `trace=${calls.join(',')}`, '-e', delay]
  }

  /** Returns all calls, sorted by start time. */
  async calls(): Promise<SystemCall[]> {
    const files = (await readdir(this.#folder)).filter((file) => file.startsWith('thread.'))
    const texts = await Promise.all(files.map((file) => readFile(join(this.#folder, file), 'utf8')))
    return texts
      .flatMap((text) => text.split('\n').flatMap(parseCall))
      .toSorted((a, b) => a.startedS - b.startedS)
  }
}

const CALL =
  /^(?<startedS>\d+\.\d+) (?<name>\w+)\((?<args>.*)\) += (?<result>-?\d+).* <(?<durationS>\d+\.\d+)>$/

function parseCall(line: string): SystemCall[] {
  const groups = CALL.exec(line)?.groups
  if (!groups) return []
  const { startedS, name = '', args = '', result, durationS } = groups
  const started = Number(startedS)
  return [
    { name, arguments: args, result: Number(result), startedS: started, endedS: started + Number(durationS) },
  ]
}

interface Fault {
  readonly calls: readonly string[]
  /** In strace's syntax, such as `error=EIO`. */
  readonly effect: string
  /** Limits the fault to this file. */
  readonly path?: string
}

/** Tampers with the system calls of a running process, until the result is disposed of. */
export async function injectFault(pid: number, { calls, effect, path }: Fault) {
  const names = calls.join(',')
  const where = path === undefined ? [] : ['-P', path]
  const what = ['-e', `trace=${names}`, '-e', `inject=${names}:${effect}`]
  const tracer = spawn('strace', ['-f', '-p', String(pid), ...where, ...what], {
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  const exited = once(tracer, 'exit')
  let output = ''
  tracer.stderr.setEncoding('utf8').on('data', (text: string) => (output += text))
  await eventually(
    'strace attaches',
    () => tracer.exitCode !== null || output.includes(`Process ${pid} attached`),
  )
  if (tracer.exitCode !== null) throw new Error(`strace cannot attach: ${output}`)

  return {
    /** Resolves once the process has entered one of the calls. */
    entered: () => eventually(`a call of ${names}`, () => calls.some((call) => output.includes(`${call}(`))),
    async [Symbol.asyncDispose]() {
      tracer.kill('SIGINT')
      await exited
    },
  }
}
