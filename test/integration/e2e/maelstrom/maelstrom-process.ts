import { spawn } from 'node:child_process'
import { ENTRY } from '#support/server-process.ts'

/** The timeout is generous because only a failing test reaches it. */
const WAIT_MS = 30_000

export interface Message {
  readonly src: string
  readonly dest: string
  readonly body: Readonly<Record<string, unknown>>
}

/** A node process, driven through stdin and stdout as a test bench would. */
export class MaelstromProcess {
  readonly ended: Promise<{
    readonly status: number | null
    readonly stdout: string
    readonly stderr: string
  }>
  readonly #child
  readonly #waiting: Array<() => void> = []
  #stdout = ''
  #stderr = ''

  constructor(...args: readonly string[]) {
    this.#child = spawn(process.execPath, [ENTRY, 'maelstrom', ...args], { stdio: ['pipe', 'pipe', 'pipe'] })
    this.#child.stdin.on('error', () => {})
    this.#child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.#stdout += text
      for (const wake of this.#waiting.splice(0)) wake()
    })
    this.#child.stderr.setEncoding('utf8').on('data', (text: string) => void (this.#stderr += text))
    this.ended = new Promise((resolve) => {
      this.#child.once('close', (status) => {
        resolve({ status, stdout: this.#stdout, stderr: this.#stderr })
      })
    })
  }

  /** All messages that the node has written. Every line must be a valid message. */
  get messages(): Message[] {
    return this.#stdout
      .split('\n')
      .slice(0, -1)
      .map((line): Message => JSON.parse(line))
  }

  line(text: string): void {
    this.#child.stdin.write(`${text}\n`)
  }

  send(src: string, body: Message['body']): void {
    this.line(JSON.stringify({ id: 1, src, dest: 'n1', body }))
  }

  init(...others: readonly string[]): Promise<Message['body']> {
    return this.request({ type: 'init', node_id: 'n1', node_ids: ['n1', ...others] })
  }

  #lastMsgId = 0

  /** Sends a client request and waits for the reply. */
  request(body: Message['body']): Promise<Message['body']> {
    const msgId = ++this.#lastMsgId
    this.send('c1', { ...body, msg_id: msgId })
    return this.find(({ dest, body: found }) => dest === 'c1' && found['in_reply_to'] === msgId)
  }

  /** Waits for a message. */
  async find(isWanted: (message: Message) => boolean): Promise<Message['body']> {
    const endsAtMs = performance.now() + WAIT_MS
    for (;;) {
      const found = this.messages.find(isWanted)
      if (found) return found.body
      if (performance.now() > endsAtMs) throw new Error(`no such message; stderr: ${this.#stderr}`)
      await this.#written()
    }
  }

  end(): Promise<{ readonly status: number | null; readonly stdout: string; readonly stderr: string }> {
    this.#child.stdin.end()
    return this.ended
  }

  /** Closes the node's stdout. */
  closeOutput(): void {
    this.#child.stdout.destroy()
  }

  /** Closes the node's stderr. */
  closeLog(): void {
    this.#child.stderr.destroy()
  }

  kill(): void {
    this.#child.kill('SIGKILL')
  }

  #written(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, WAIT_MS)
      this.#waiting.push(() => {
        clearTimeout(timer)
        resolve()
      })
    })
  }
}
