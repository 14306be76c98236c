import { summariseLatencies, type LatencySummary } from '../statistics.ts'
import { type Answer, HttpConnection } from './http-connection.ts'
import { type LoadKind, REQUEST_KINDS, type RequestKind } from './requests.ts'
import { Samples } from './samples.ts'

export interface LoadOrder {
  readonly kind: LoadKind
  readonly port: number
  readonly connections: number
  /** The load ends after so many seconds, or so many requests, or when the subjects run out. */
  readonly seconds?: number
  readonly requests?: number
  /** What clients do when they are refused with 503: wait as they are told, or ask again at once. Otherwise it is an error. */
  readonly whenRejected?: 'wait' | 'insist'
  /** Clients ask as soon as they are connected, and the load's time includes connecting. Otherwise all connect first. */
  readonly asksOnConnect?: boolean
}

export interface LoadResult extends LatencySummary {
  readonly answered: number
  readonly errors: number
  /** Not among the answered; only `maxMs` covers them. */
  readonly refused: number
  /** What went wrong first. */
  readonly firstError?: string
  readonly seconds: number
  readonly perSecond: number
}

/** Gives the next user or session to ask about; `undefined` when there is none left. */
export type NextSubject = () => string | undefined

export interface RunningSession {
  readonly sessionId: string
  readonly userId: string
}

interface Client {
  readonly connection: HttpConnection
  /** Sends the next request, if the load has one. */
  readonly ask: () => void
}

/** The queue of a listening socket is short. */
const OPENED_AT_ONCE = 256

const STARTED = /"session_id":"([^"]+)","user_id":"([^"]+)"/

/** Keeps each connection busy with one request after another. */
export class Load {
  readonly #order: LoadOrder
  readonly #kind: RequestKind
  readonly #next: NextSubject
  readonly #started: (session: RunningSession) => void
  readonly #latencies = new Samples()
  readonly #done = new Set<HttpConnection>()
  #errors = 0
  #refused = 0
  #slowestRejectionMs = 0
  #firstError: string | undefined
  #sent = 0
  #endsAtMs = Infinity
  #lastAnswerAtMs = 0
  #finish: () => void = () => {}

  constructor(order: LoadOrder, next: NextSubject, started: (session: RunningSession) => void) {
    this.#order = order
    this.#kind = REQUEST_KINDS[order.kind]
    this.#next = next
    this.#started = started
  }

  async run(): Promise<LoadResult> {
    const finished = new Promise<void>((resolve) => (this.#finish = resolve))
    const early = this.#order.asksOnConnect ? undefined : await this.#openConnections()
    const beganMs = performance.now()
    if (this.#order.seconds !== undefined) this.#endsAtMs = beganMs + this.#order.seconds * 1000
    for (const { ask } of early ?? []) ask()
    const clients = early ?? (await this.#openConnections())
    await finished
    // After the end no client asks. The time in which the server only holds back its last refusals does not count.
    const endedMs = Math.max(this.#lastAnswerAtMs, Math.min(this.#endsAtMs, performance.now()))
    // Closing thousands of connections earlier would take processor time from the last requests.
    for (const { connection } of clients) connection.close()
    const seconds = (endedMs - beganMs) / 1000
    const answered = this.#latencies.count
    const latencies = summariseLatencies(this.#latencies.all())
    return {
      answered,
      errors: this.#errors,
      refused: this.#refused,
      ...(this.#firstError !== undefined && { firstError: this.#firstError }),
      seconds,
      perSecond: answered / seconds,
      ...latencies,
      maxMs: Math.max(latencies.maxMs, this.#slowestRejectionMs),
    }
  }

  async #openConnections(): Promise<Client[]> {
    const clients: Client[] = []
    while (clients.length < this.#order.connections) {
      const count = Math.min(OPENED_AT_ONCE, this.#order.connections - clients.length)
      const opening = Array.from({ length: count }, () => this.#openConnection())
      clients.push(...opening)
      await Promise.all(
        opening.map(async ({ connection, ask }) => {
          await connection.opened()
          if (this.#order.asksOnConnect) ask()
        }),
      )
    }
    return clients
  }

  #openConnection(): Client {
    let sentAtMs = 0
    const ask = () => {
      const subject = this.#nextSubject()
      if (subject === undefined) return this.#ended(connection)
      sentAtMs = performance.now()
      connection.send(this.#kind.text(subject))
    }
    const connection = new HttpConnection(
      this.#order.port,
      (answer) => {
        const ms = performance.now() - sentAtMs
        if (this.#order.whenRejected !== undefined && answer.retryAfterSeconds !== undefined)
          return this.#rejectedAfter(ms, answer.retryAfterSeconds, ask)
        this.#latencies.add(ms)
        this.#lastAnswerAtMs = sentAtMs + ms
        this.#judge(answer)
        ask()
      },
      (error) => {
        this.#failed(error.message)
        this.#ended(connection)
      },
    )
    return { connection, ask }
  }

  #rejectedAfter(ms: number, retryAfterSeconds: number, ask: () => void): void {
    this.#refused += 1
    this.#slowestRejectionMs = Math.max(this.#slowestRejectionMs, ms)
    if (this.#order.whenRejected === 'insist') return ask()
    const leftMs = Math.max(0, this.#endsAtMs - performance.now())
    setTimeout(ask, Math.min(retryAfterSeconds * 1000, leftMs))
  }

  #nextSubject(): string | undefined {
    if (this.#sent === this.#order.requests || performance.now() >= this.#endsAtMs) return undefined
    this.#sent += 1
    return this.#next()
  }

  #judge({ status, body }: Answer): void {
    if (!this.#kind.expected.has(status)) return this.#failed(`status ${status}: ${body}`)
    if (this.#order.kind !== 'start') return
    const [, sessionId, userId] = STARTED.exec(body) ?? []
    if (sessionId === undefined || userId === undefined) this.#failed(`a start without a session: ${body}`)
    else this.#started({ sessionId, userId })
  }

  #failed(why: string): void {
    this.#errors += 1
    this.#firstError ??= why
  }

  #ended(connection: HttpConnection): void {
    this.#done.add(connection)
    if (this.#done.size === this.#order.connections) this.#finish()
  }
}
