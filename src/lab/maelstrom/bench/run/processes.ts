import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { appendFileSync, mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { errorMessage } from '../../../../base/errors.ts'
import { parseRawJson } from '../../../../base/exact-json.ts'
import { LineReader } from '../../protocol/line-reader.ts'
import {
  type Envelope,
  type ParsedLine,
  parseLine,
  serializeLine,
  validateType,
} from '../../protocol/messages.ts'
import { RealClock } from '../clock.ts'
import type { LoadKind } from '../load/load.ts'
import { type FinishedRun, evaluateRun } from '../report/evaluate-run.ts'
import { BenchRun, type NodePort, type NodeRunner, type RunEnd, type RunProgress } from './bench-run.ts'
import type { RunOptions } from './run-options.ts'

const PROGRESS_EVERY_MS = 200

export interface ProcessRun {
  readonly options: RunOptions
  readonly kind: LoadKind
  readonly command: NodeCommand
  readonly logs: NodeLogs
  readonly onProgress: (progress: RunProgress) => void
  /** Aborts the run and kills its nodes. */
  readonly signal: AbortSignal
}

export interface NodeCommand {
  readonly file: string
  readonly args: readonly string[]
}

/** Where to write each node's stderr. */
export interface NodeLogs {
  readonly folder: string
  /** The maximum log size per node. Further output is dropped. */
  readonly maxBytes: number
  readonly onLine?: (line: string) => void
}

export async function runProcesses(run: ProcessRun): Promise<FinishedRun> {
  const { options, kind, command, logs, onProgress, signal } = run
  const clock = new RealClock()
  const end = await new Promise<RunEnd>((resolve) => {
    const benchRun = new BenchRun(options, kind, clock, new ProcessNodes(command, logs), resolve)
    const showProgress = () => {
      onProgress(benchRun.progress)
      clock.after(PROGRESS_EVERY_MS, showProgress)
    }
    showProgress()
    const abort = () => benchRun.fail('the run was stopped')
    signal.addEventListener('abort', abort, { once: true })
    if (signal.aborted) abort()
    else benchRun.start()
  })
  clock.stop()
  if (end instanceof Error) throw end
  return { record: end, result: evaluateRun(end), logs: new Map() }
}

/** A line longer than this is truncated and reported as malformed. */
const MAX_LINE_LENGTH = 64 * 1024 * 1024
const MAX_LAST_LINES = 32
const MAX_LAST_LINE_LENGTH = 1_000
const LOG_IS_FULL = '\n(log truncated; use --out FOLDER to keep the full log)\n'
/**
 * After a node exits, wait at most this long for its remaining output. The node's child processes may keep the pipes
 * open.
 */
const LAST_OUTPUT_MS = 500
/** If more input than this is queued for a node, the node is assumed to have stopped reading. */
const MAX_UNREAD_LENGTH = 256 * 1024 * 1024

/** Runs nodes as child processes. Messages use stdin and stdout, one per line, and logs use stderr. */
class ProcessNodes implements NodeRunner {
  readonly #command: NodeCommand
  readonly #logs: NodeLogs
  readonly #children = new Set<ChildProcessWithoutNullStreams>()
  #isStopped = false
  readonly #stopAtExit = () => this.stop()

  constructor(command: NodeCommand, logs: NodeLogs) {
    this.#command = command
    this.#logs = logs
    mkdirSync(logs.folder, { recursive: true })
    process.once('exit', this.#stopAtExit)
  }

  start(id: string, port: NodePort): (message: Envelope) => void {
    if (this.#isStopped) return () => {}
    const { file, args } = this.#command
    const logFile = join(this.#logs.folder, `${id}.log`)
    try {
      // Remove any log left by an earlier run.
      rmSync(logFile, { force: true })
      // Start the node in a new process group, so that one signal kills both the node and its child processes.
      const child = spawn(file, args, { stdio: ['pipe', 'pipe', 'pipe'], detached: true })
      this.#children.add(child)
      return this.#connect(id, child, logFile, port)
    } catch (error) {
      port.fail(`${id} failed to start: ${errorMessage(error)}`)
      return () => {}
    }
  }

  stop(): void {
    if (this.#isStopped) return
    this.#isStopped = true
    process.off('exit', this.#stopAtExit)
    for (const child of this.#children)
      if (child.exitCode === null && child.signalCode === null) killGroup(child)
  }

  #connect(
    id: string,
    child: ChildProcessWithoutNullStreams,
    logFile: string,
    port: NodePort,
  ): (message: Envelope) => void {
    const lastLines: string[] = []
    const remember = (line: string) => {
      lastLines.push(`  ${line.slice(0, MAX_LAST_LINE_LENGTH)}`)
      if (lastLines.length > MAX_LAST_LINES) lastLines.shift()
    }
    const fail = (how: string) => {
      if (this.#isStopped) return
      const shown = lastLines.length > 0 ? `; last output:\n${lastLines.join('\n')}` : ''
      port.fail(`${id} ${how} before the run finished${shown}`)
    }
    const output = new LineReader(MAX_LINE_LENGTH, (line) => {
      remember(line)
      if (this.#isStopped) return
      const parsed = parseRoutedLine(line)
      if (parsed.ok) port.send(parsed.message)
      else port.reportMalformedLine(`${parsed.reason}: ${line}`)
    })
    const log = new LineReader(MAX_LINE_LENGTH, (line) => {
      remember(line)
      this.#logs.onLine?.(`${id}: ${line}`)
    })
    const writeLog = limitedLog(logFile, this.#logs.maxBytes)
    child.stdout.on('data', (chunk: Buffer) => output.push(chunk))
    child.stderr.on('data', (chunk: Buffer) => {
      log.push(chunk)
      try {
        writeLog(chunk)
      } catch (error) {
        port.fail(`cannot write the log of ${id}: ${errorMessage(error)}`)
      }
    })
    // Ignore broken pipes. The exit handler reports a node that has died.
    child.stdin.on('error', () => undefined)
    child.once('error', (error) => fail(`failed to start (${error.message})`))
    const reportExit = () => {
      log.end()
      output.end()
      const { exitCode, signalCode } = child
      fail(signalCode === null ? `exited with status ${exitCode}` : `was killed by ${signalCode}`)
    }
    child.once('close', reportExit)
    child.once('exit', () => {
      killGroup(child)
      setTimeout(reportExit, LAST_OUTPUT_MS).unref()
    })
    return (message) => {
      if (child.stdin.writable) child.stdin.write(serializeLine(message))
      if (child.stdin.writableLength > MAX_UNREAD_LENGTH) fail('stopped reading its standard input')
    }
  }
}

function limitedLog(file: string, maxBytes: number): (chunk: Buffer) => void {
  let bytes = 0
  return (chunk) => {
    const left = maxBytes - bytes
    if (left <= 0) return
    bytes += chunk.length
    appendFileSync(file, chunk.length <= left ? chunk : LOG_IS_FULL)
  }
}

/** Kills a node and its child processes. */
function killGroup(child: ChildProcessWithoutNullStreams): void {
  try {
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL')
  } catch {
    // The process group is empty, but the node may have moved to another group.
    child.kill('SIGKILL')
  }
}

/** Deeper nesting could overflow the stack when a message is serialized or compared. */
const MAX_DEPTH = 500

/**
 * Parses a line of output from a node. This function validates the body's `type`, and the receiver validates the other
 * body fields.
 */
export function parseRoutedLine(line: string): ParsedLine {
  if (isTooDeep(line)) return { ok: false, reason: `nested more than ${MAX_DEPTH} levels deep` }
  return parseLine(line, { parse: parseRawJson, validateBody: validateType })
}

function isTooDeep(line: string): boolean {
  if (line.length <= MAX_DEPTH) return false
  let depth = 0
  let inString = false
  for (let at = 0; at < line.length; at++) {
    const character = line[at]
    if (inString && character === '\\') at += 1
    else if (character === '"') inString = !inString
    else if (inString) continue
    else if (character === '[' || character === '{') depth += 1
    else if (character === ']' || character === '}') depth -= 1
    if (depth > MAX_DEPTH) return true
  }
  return false
}
