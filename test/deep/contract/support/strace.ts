import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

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

  private constructor(folder: string) {
    this.#folder = folder
  }

  static async open(): Promise<Trace> {
    return new Trace(await mkdtemp(join(tmpdir(), 'gamemesh-trace-')))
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
    const files = await readdir(this.#folder)
    const texts = await Promise.all(files.map((file) => readFile(join(this.#folder, file), 'utf8')))
    return texts
      .flatMap((text) => text.split('\n').flatMap(parseCall))
      .toSorted((a, b) => a.startedS - b.startedS)
  }

  async close(): Promise<void> {
    await rm(this.#folder, { recursive: true, force: true })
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

/** Makes system calls of a running process fail, until the returned function is called. */
export async function failing(
  pid: number,
  { calls, error, path }: { calls: readonly string[]; error: string; path?: string },
): Promise<() => Promise<void>> {
  const names = calls.join(',')
  const where = path === undefined ? [] : ['-P', path]
  const what = ['-e', `trace=${names}`, '-e', `inject=${names}:error=${error}`]
  const tracer = spawn('strace', ['-f', '-p', String(pid), '-o', '/dev/null', ...where, ...what], {
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  let stderrOutput = ''
  await new Promise<void>((resolve, reject) => {
    tracer.stderr.setEncoding('utf8').on('data', (text: string) => {
      stderrOutput += text
      if (stderrOutput.includes(`Process ${pid} attached`)) resolve()
    })
    tracer.once('exit', () => reject(new Error(`strace cannot attach: ${stderrOutput}`)))
  })
  return async () => {
    const ended = once(tracer, 'exit')
    tracer.kill('SIGINT')
    await ended
  }
}
