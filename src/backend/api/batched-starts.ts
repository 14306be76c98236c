import { contain } from '../../base/runtime-port.ts'
import type { Authenticator } from '../../platform/http/check-caller.ts'
import { forbidden } from '../../platform/http/check-caller.ts'
import type { Application } from '../../platform/http/application.ts'
import type { RawRequest, RawResponse, RequestHeaders, StreamClient } from '../../platform/http/messages.ts'
import { FORWARDED_HEADER, JSON_TYPE } from '../../platform/http/headers.ts'
import {
  answerLines,
  type BatchedStart,
  LINES_TYPE,
  readStartBatch,
  START_BATCH_PATH,
} from './schemas/start-batch.ts'

/**
 * Takes several starts of a main server in one request. For the application each of them is a request like any other: with a
 * deadline, limits, a log line, a measurement and a trace of its own. The batch itself is only the way there and back.
 */
export function takingBatches(application: Application, access: Authenticator): Application {
  return {
    ...application,
    async handle(raw) {
      if (raw.target !== START_BATCH_PATH || raw.method !== 'POST' || raw.fault)
        return application.handle(raw)
      try {
        const caller = await access.identify(raw)
        if (caller.kind !== 'main') throw forbidden('only a main server sends several starts at once')
        return answerAll(application, { ...raw, caller }, readStartBatch(await raw.readBody()))
      } catch (error) {
        return application.handle({ ...raw, fault: error as Error })
      }
    },
  }
}

function answerAll(application: Application, raw: RawRequest, starts: readonly BatchedStart[]): RawResponse {
  const { caller, headers } = raw
  const { [FORWARDED_HEADER]: mark, host } = headers
  const shared = { [FORWARDED_HEADER]: mark, host, 'content-type': JSON_TYPE }
  // A server that stood still reads batches whose sender has gone before.
  let isGone = false
  const onGone: (() => void)[] = []
  raw.onClientGone?.(() => {
    isGone = true
    for (const gone of onGone) gone()
  })
  return {
    status: 200,
    headers: { 'content-type': LINES_TYPE },
    body: '',
    stream(client) {
      // Main treats the starts of a broken batch as having an unknown outcome, and retries them with the same session ids.
      const guard = (step: () => Promise<void>) => contain(application, step, () => client.destroy())
      const answers = new Answers(client, starts.length)
      for (const [index, start] of starts.entries()) {
        const request = requestOf(start, shared, (gone) => (isGone ? gone() : void onGone.push(gone)))
        guard(async () => answers.add(index, await application.handle({ ...request, caller })))
      }
    },
  }
}

function requestOf(
  { headers, body }: BatchedStart,
  shared: RequestHeaders,
  onClientGone: (gone: () => void) => void,
): RawRequest {
  return {
    method: 'POST',
    target: '/game/start',
    headers: { ...headers, ...shared },
    readBody: async () => body,
    onClientGone,
  }
}

/** Writes the answers that are ready together at once. */
class Answers {
  readonly #client: StreamClient
  #lacking: number
  #text = ''

  constructor(client: StreamClient, count: number) {
    this.#client = client
    this.#lacking = count
    if (count === 0) client.end()
  }

  /** Returns the pending write if this response scheduled it. */
  add(index: number, { status, headers, body }: RawResponse): Promise<void> | undefined {
    const isFirst = this.#text === ''
    this.#text += answerLines(index, { status, headers, body: String(body) })
    this.#lacking -= 1
    // Responses from one commit arrive in the same turn, so they share one write.
    return isFirst ? Promise.resolve().then(() => this.#write()) : undefined
  }

  #write(): void {
    this.#client.write(this.#text)
    this.#text = ''
    if (this.#lacking === 0) this.#client.end()
  }
}
