import type { Readable } from 'node:stream'
import { errorMessage } from '../../../base/errors.ts'
import { seededStream } from '../../../base/rng.ts'
import { LineReader } from '../protocol/line-reader.ts'
import { parseLine, serializeLine } from '../protocol/messages.ts'
import type { MaelstromNode, NodeHost, NodeProgram } from './node-port.ts'

/** A longer line is dropped. A read of all values of a long run is far shorter. */
export const MAX_LINE_LENGTH = 16 * 1024 * 1024
/** How much of a malformed line is logged. */
const SHOWN_LENGTH = 200

export interface Stdio {
  readonly input: Readable
  readonly write: (text: string) => void
  readonly log: (line: string) => void
  readonly seed: number
}

/** Runs a node until its input ends: one message per line in both directions. */
export async function runStdioNode(program: NodeProgram, { input, write, log, seed }: Stdio): Promise<void> {
  const timers = new Set<NodeJS.Timeout>()
  const host: NodeHost = {
    nowMs: () => performance.timeOrigin + performance.now(),
    after: (ms, fire) => {
      const timer = setTimeout(() => {
        timers.delete(timer)
        fire()
      }, ms)
      timers.add(timer)
      return () => {
        timers.delete(timer)
        clearTimeout(timer)
      }
    },
    random: seededStream(seed, 'node'),
    send: (message) => write(serializeLine(message)),
    log,
  }
  const node = program(host)
  const reader = new LineReader(
    MAX_LINE_LENGTH,
    (line) => receiveLine(node, host, line),
    () => log(`a line of more than ${MAX_LINE_LENGTH} characters is dropped`),
  )
  for await (const chunk of input) reader.push(chunk)
  reader.end()
  for (const timer of timers) clearTimeout(timer)
}

function receiveLine(node: MaelstromNode, host: NodeHost, line: string): void {
  const parsed = parseLine(line)
  if (!parsed.ok) {
    host.log(`not a message (${parsed.reason}): ${line.slice(0, SHOWN_LENGTH)}`)
    if (parsed.reply) host.send(parsed.reply)
    return
  }
  const { message } = parsed
  try {
    node.receive(message)
  } catch (error) {
    // A fault in handling one message must not end the node.
    host.log(`${message.body.type} of ${message.src} failed: ${errorMessage(error)}`)
  }
}
