import { describe, expect, it } from '@jest/globals'
import { DeadlineExceededError } from '../../../../src/base/errors.ts'
import type { Deadline } from '../../../../src/base/runtime-port.ts'
import { StartSender } from '../../../../src/backend/forwarding/start-sender.ts'
import {
  BatchResponseParser,
  MAX_BATCH_BYTES,
  MAX_BATCH_STARTS,
  parseStartBatch,
  START_BATCH_PATH,
} from '../../../../src/backend/schemas/start-batch.ts'
import { RegionUnreachableError } from '../../../../src/backend/regions/errors.ts'
import type { IncomingResponse, OutgoingRequest } from '../../../../src/backend/regions/ports.ts'
import { manualRuntime } from '../../../support/manual-runtime.ts'
import { regionServer } from '../../../support/region-server.ts'

const eu = regionServer('eu', { baseUrl: 'http://eu:8081', acceptsBatches: true })

const toResponse = (text: string): IncomingResponse => ({ status: 201, headers: {}, body: `"${text}"` })
const toLines = (start: number, text: string) => `{"start":${start},"status":201,"headers":{}}\n"${text}"\n`

/** Main's side of the exchange. The test responds in place of the region. */
function newSender() {
  const { runtime, advance } = manualRuntime()
  const sent: OutgoingRequest[] = []
  const pending: { resolve(response: IncomingResponse): void; reject(error: unknown): void }[] = []
  const sender = new StartSender(
    {
      send: (request) => {
        sent.push(request)
        return new Promise((resolve, reject) => {
          pending.push({ resolve, reject })
          request.signal.addEventListener('abort', () => reject(request.signal.reason))
        })
      },
      close: async () => {},
    },
    runtime,
  )
  const start = (body: string, deadline: Deadline = runtime.deadline(2_000), target = eu) => {
    const result: { response?: unknown } = {}
    sender
      .send(
        target,
        { 'gamemesh-forwarded': 'main' },
        { headers: { 'x-request-id': body.slice(0, 9) }, body, deadline },
      )
      .then(
        ({ body: text }) => (result.response = text),
        (error: unknown) => (result.response = error),
      )
    return result
  }
  return { runtime, advance, sent, pending, start }
}

const OK: IncomingResponse = { status: 200, headers: {}, body: '' }

describe('concurrent start requests on the main server', () => {
  it('are sent in one batch, each with its own headers and remaining time', async () => {
    const { runtime, advance, sent, start } = newSender()
    start('one')
    start('two', runtime.deadline(1_000))
    await advance(0)
    expect(sent).toHaveLength(1)
    expect(sent[0]).toMatchObject({ url: `http://eu:8081${START_BATCH_PATH}`, method: 'POST' })
    const starts = parseStartBatch(Buffer.from(sent[0]?.body ?? ''))
    expect(starts.map(({ headers, body }) => [headers, Buffer.from(body).toString()])).toEqual([
      [{ 'x-request-id': 'one', 'gamemesh-deadline-ms': '2000' }, 'one'],
      [{ 'x-request-id': 'two', 'gamemesh-deadline-ms': '1000' }, 'two'],
    ])
  })

  it('are sent individually to a third-party server', async () => {
    const { advance, sent, start } = newSender()
    const thirdParty = { ...eu, acceptsBatches: false }
    start('one', undefined, thirdParty)
    start('two', undefined, thirdParty)
    await advance(0)
    expect(sent.map(({ url, body }) => [url, body])).toEqual([
      ['http://eu:8081/game/start', 'one'],
      ['http://eu:8081/game/start', 'two'],
    ])
  })

  it('ignore a response whose headers are not strings', () => {
    const responses: IncomingResponse[] = []
    const reader = new BatchResponseParser((_start, response) => responses.push(response))
    reader.add(`{"start":0,"status":201,"headers":{"content-type":true}}\n"a"\n${toLines(1, 'b')}`)
    expect(responses).toEqual([toResponse('b')])
  })

  it('get their responses as soon as they arrive, in any order', async () => {
    const { advance, sent, pending, start } = newSender()
    const [one, two, three] = ['one', 'two', 'three'].map((body) => start(body))
    await advance(0)
    const text = toLines(2, 'c') + toLines(0, 'a')
    sent[0]?.onChunk?.(text.slice(0, 50))
    await advance(0)
    expect([one, two, three]).toEqual([{}, {}, { response: '"c"' }])
    sent[0]?.onChunk?.(text.slice(50))
    await advance(0)
    expect([one, two]).toEqual([{ response: '"a"' }, {}])
    sent[0]?.onChunk?.(toLines(1, 'b'))
    pending[0]?.resolve(OK)
    await advance(0)
    expect(two).toEqual({ response: '"b"' })
  })

  it('are canceled individually, and canceling the last one aborts the batch', async () => {
    const { runtime, advance, sent, start } = newSender()
    const canceled = runtime.deadline(2_000)
    const [one, two] = [start('one', canceled), start('two', runtime.deadline(1_000))]
    await advance(0)
    canceled.cancel('the client disconnected')
    await advance(0)
    expect(one?.response).toBeInstanceOf(DeadlineExceededError)
    expect(two).toEqual({})
    expect(sent[0]?.signal.aborted).toBe(false)
    await advance(1_000)
    expect(two?.response).toBeInstanceOf(DeadlineExceededError)
    expect(sent[0]?.signal.aborted).toBe(true)
  })

  it('[FWD-25] have an unknown outcome if the batch fails or ends before their response', async () => {
    for (const end of ['reject', 'resolve'] as const) {
      const { advance, sent, pending, start } = newSender()
      const [one, two] = [start('one'), start('two')]
      await advance(0)
      sent[0]?.onChunk?.(toLines(1, 'b'))
      if (end === 'reject') pending[0]?.reject(new RegionUnreachableError('broke off'))
      else pending[0]?.resolve(OK)
      await advance(0)
      expect(one?.response).toMatchObject({ code: 'region_unreachable', stateChanged: 'unknown' })
      expect(two?.response).toBe('"b"')
    }
  })

  it.each([
    [403, expect.objectContaining({ code: 'region_unreachable', stateChanged: 'no' })],
    [503, 'the error'],
  ])('all fail if the batch gets status %d, and are not resent', async (status, response) => {
    const { advance, sent, pending, start } = newSender()
    const results = [start('one'), start('two')]
    await advance(0)
    pending[0]?.resolve({ status, headers: {}, body: 'the error' })
    await advance(0)
    expect(results).toEqual([{ response }, { response }])
    expect(sent).toHaveLength(1)
  })

  it('are split into batches with a limited count and size', async () => {
    const { advance, sent, start } = newSender()
    for (let index = 0; index < 2 * MAX_BATCH_STARTS + 1; index++) start(String(index))
    await advance(0)
    const sizes = sent.map(({ body = '' }) => parseStartBatch(Buffer.from(body)).length)
    expect(sizes).toEqual([MAX_BATCH_STARTS, MAX_BATCH_STARTS, 1])
    const long = 'x'.repeat(MAX_BATCH_BYTES / 4)
    for (let index = 0; index < 6; index++) start(long)
    await advance(0)
    for (const { body = '' } of sent) expect(Buffer.byteLength(body)).toBeLessThanOrEqual(MAX_BATCH_BYTES)
    expect(sent.length).toBe(5)
  })
})
