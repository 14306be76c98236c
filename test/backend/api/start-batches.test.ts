import { describe, expect, it } from '@jest/globals'
import { DeadlineExceededError } from '../../../src/base/errors.ts'
import type { Deadline } from '../../../src/base/runtime-port.ts'
import { Access } from '../../../src/backend/auth/access.ts'
import { takingBatches } from '../../../src/backend/api/batched-starts.ts'
import type { RawRequest, RawResponse } from '../../../src/platform/http/messages.ts'
import { StartSender } from '../../../src/backend/forwarding/start-sender.ts'
import {
  BatchAnswers,
  MAX_BATCH_BYTES,
  MAX_BATCH_STARTS,
  readStartBatch,
  START_BATCH_PATH,
} from '../../../src/backend/api/schemas/start-batch.ts'
import { RegionUnreachableError } from '../../../src/backend/regions/errors.ts'
import type { IncomingAnswer, OutgoingRequest } from '../../../src/backend/regions/ports.ts'
import { clusterCredentials } from '../../support/cluster-credentials.ts'
import { manualRuntime } from '../../support/manual-runtime.ts'
import { regionServer } from '../../support/region-server.ts'
import { fixture, SESSION_ID } from './fixture.ts'

const eu = regionServer('eu', { baseUrl: 'http://eu:8081', startsPerBatch: MAX_BATCH_STARTS })

const answerOf = (text: string): IncomingAnswer => ({ status: 201, headers: {}, body: `"${text}"` })
const linesOf = (start: number, text: string) => `{"start":${start},"status":201,"headers":{}}\n"${text}"\n`

/** A main server's side of the exchange, with a region that a test answers for. */
function sending() {
  const { runtime, advance } = manualRuntime()
  const sent: OutgoingRequest[] = []
  const ends: { resolve(answer: IncomingAnswer): void; reject(error: unknown): void }[] = []
  const sender = new StartSender(
    {
      send: (request) => {
        sent.push(request)
        return new Promise((resolve, reject) => {
          ends.push({ resolve, reject })
          request.signal.addEventListener('abort', () => reject(request.signal.reason))
        })
      },
      close: async () => {},
    },
    runtime,
  )
  const start = (body: string, deadline: Deadline = runtime.deadline(2_000), target = eu) => {
    const told: { answer?: unknown } = {}
    sender
      .send(
        target,
        { 'gamemesh-forwarded': 'main' },
        { headers: { 'x-request-id': body.slice(0, 9) }, body, deadline },
      )
      .then(
        ({ body: text }) => (told.answer = text),
        (error: unknown) => (told.answer = error),
      )
    return told
  }
  return { runtime, advance, sent, ends, start }
}

const OK: IncomingAnswer = { status: 200, headers: {}, body: '' }

describe('starts that reach main together', () => {
  it('[FWD-31] leave in one request, each with its own headers and remaining time', async () => {
    const { runtime, advance, sent, start } = sending()
    start('one')
    start('two', runtime.deadline(1_000))
    await advance(0)
    expect(sent).toHaveLength(1)
    expect(sent[0]).toMatchObject({ url: `http://eu:8081${START_BATCH_PATH}`, method: 'POST' })
    const starts = readStartBatch(Buffer.from(sent[0]?.body ?? ''))
    expect(starts.map(({ headers, body }) => [headers, Buffer.from(body).toString()])).toEqual([
      [{ 'x-request-id': 'one', 'gamemesh-deadline-ms': '2000' }, 'one'],
      [{ 'x-request-id': 'two', 'gamemesh-deadline-ms': '1000' }, 'two'],
    ])
  })

  it('[FWD-31] leave one by one for a server that does not say that it takes batches', async () => {
    const { advance, sent, start } = sending()
    const { startsPerBatch: _, ...earlier } = eu
    start('one', undefined, earlier)
    start('two', undefined, earlier)
    await advance(0)
    expect(sent.map(({ url, body }) => [url, body])).toEqual([
      ['http://eu:8081/game/start', 'one'],
      ['http://eu:8081/game/start', 'two'],
    ])
  })

  it('[FWD-32] ignore a response whose headers are not strings', () => {
    const responses: IncomingAnswer[] = []
    const reader = new BatchAnswers((_start, response) => responses.push(response))
    reader.add(`{"start":0,"status":201,"headers":{"content-type":true}}\n"a"\n${linesOf(1, 'b')}`)
    expect(responses).toEqual([answerOf('b')])
  })

  it('[FWD-32] have their answers as soon as these arrive, in any order', async () => {
    const { advance, sent, ends, start } = sending()
    const [one, two, three] = ['one', 'two', 'three'].map((body) => start(body))
    await advance(0)
    const text = linesOf(2, 'c') + linesOf(0, 'a')
    sent[0]?.onText?.(text.slice(0, 50))
    await advance(0)
    expect([one, two, three]).toEqual([{}, {}, { answer: '"c"' }])
    sent[0]?.onText?.(text.slice(50))
    await advance(0)
    expect([one, two]).toEqual([{ answer: '"a"' }, {}])
    sent[0]?.onText?.(linesOf(1, 'b'))
    ends[0]?.resolve(OK)
    await advance(0)
    expect(two).toEqual({ answer: '"b"' })
  })

  it('[FWD-32] are given up one by one, and the batch with the last of them', async () => {
    const { runtime, advance, sent, start } = sending()
    const gone = runtime.deadline(2_000)
    const [one, two] = [start('one', gone), start('two', runtime.deadline(1_000))]
    await advance(0)
    gone.cancel('the client went away')
    await advance(0)
    expect(one?.answer).toBeInstanceOf(DeadlineExceededError)
    expect(two).toEqual({})
    expect(sent[0]?.signal.aborted).toBe(false)
    await advance(1_000)
    expect(two?.answer).toBeInstanceOf(DeadlineExceededError)
    expect(sent[0]?.signal.aborted).toBe(true)
  })

  it('[FWD-33] have an unknown outcome if the batch breaks off or ends before their answer', async () => {
    for (const end of ['reject', 'resolve'] as const) {
      const { advance, sent, ends, start } = sending()
      const [one, two] = [start('one'), start('two')]
      await advance(0)
      sent[0]?.onText?.(linesOf(1, 'b'))
      if (end === 'reject') ends[0]?.reject(new RegionUnreachableError('broke off'))
      else ends[0]?.resolve(OK)
      await advance(0)
      expect(one?.answer).toMatchObject({ code: 'region_unreachable', stateChanged: 'unknown' })
      expect(two?.answer).toBe('"b"')
    }
  })

  it('[FWD-34] leave one by one after the server has refused the batch, as one of an earlier version does', async () => {
    const { advance, sent, ends, start } = sending()
    const [one, two] = [start('one'), start('two')]
    await advance(0)
    ends[0]?.resolve({ ...OK, status: 404 })
    await advance(0)
    expect(sent.slice(1).map(({ url, body }) => [url, body])).toEqual([
      ['http://eu:8081/game/start', 'one'],
      ['http://eu:8081/game/start', 'two'],
    ])
    ends[1]?.resolve(answerOf('a'))
    ends[2]?.resolve(answerOf('b'))
    await advance(0)
    expect([one, two]).toEqual([{ answer: '"a"' }, { answer: '"b"' }])
  })

  it('[FWD-35] share batches of bounded number and size', async () => {
    const { advance, sent, start } = sending()
    for (let index = 0; index < 2 * MAX_BATCH_STARTS + 1; index++) start(String(index))
    await advance(0)
    const sizes = sent.map(({ body = '' }) => readStartBatch(Buffer.from(body)).length)
    expect(sizes).toEqual([MAX_BATCH_STARTS, MAX_BATCH_STARTS, 1])
    const long = 'x'.repeat(MAX_BATCH_BYTES / 4)
    for (let index = 0; index < 6; index++) start(long)
    await advance(0)
    for (const { body = '' } of sent) expect(Buffer.byteLength(body)).toBeLessThanOrEqual(MAX_BATCH_BYTES)
    expect(sent.length).toBe(5)
  })
})

/** A regional server's side, with the pipeline of a real one. */
function taking() {
  const parts = fixture('regional')
  const proofs = clusterCredentials()
  const application = takingBatches(parts.application, new Access({ proofs, region: 'eu' }))
  const authorization = `Bearer ${proofs.prove('forward', 'eu')}`
  const headers = { authorization, 'gamemesh-forwarded': 'main', 'content-type': 'application/x-ndjson' }
  const batchOf = (...users: string[]) =>
    users
      .map(
        (user, index) =>
          `{"x-request-id":"r${index}","gamemesh-session-id":"${idOf(index)}"}\n{"user_id":"${user}"}\n`,
      )
      .join('')
  const ask = (body: string, change: Partial<RawRequest> = {}) =>
    application.handle({
      method: 'POST',
      target: START_BATCH_PATH,
      headers,
      readBody: async () => Buffer.from(body),
      ...change,
    })
  return { ...parts, ask, headers, batchOf }
}

const idOf = (index: number) => `${SESSION_ID.slice(0, -1)}${index}`

function read({ stream }: RawResponse) {
  const answers = new Map<number, IncomingAnswer>()
  const reader = new BatchAnswers((start, answer) => answers.set(start, answer))
  const client = { isEnded: false }
  stream?.({
    writableLength: 0,
    destroyed: false,
    write: (text) => reader.add(text),
    end: () => (client.isEnded = true),
    destroy: () => {},
    once: () => {},
  })
  return { answers, client }
}

describe('a batch of starts at a regional server', () => {
  it('[FWD-32] is answered start by start, and one that fails affects no other', async () => {
    const { ask, batchOf, parts, advance } = taking()
    const create = parts.startAnswer
    let answerSlow = () => {}
    parts.startAnswer = async (call) => {
      if (call.request.userId === 'slow') await new Promise<void>((resolve) => (answerSlow = resolve))
      if (call.request.userId === 'faulty') throw new Error('a fault')
      return create(call)
    }
    const response = await ask(batchOf('ann', 'slow', '', 'faulty', 'bob'))
    expect(response.status).toBe(200)
    const { answers, client } = read(response)
    await advance(0)
    const statuses = [0, 1, 2, 3, 4].map((start) => answers.get(start)?.status)
    expect(statuses).toEqual([201, undefined, 400, 500, 201])
    expect(JSON.parse(answers.get(4)?.body ?? '')).toMatchObject({ user_id: 'bob', session_id: idOf(4) })
    expect(client.isEnded).toBe(false)
    answerSlow()
    await advance(0)
    expect(answers.get(1)?.status).toBe(201)
    expect(client.isEnded).toBe(true)
  })

  it('[FWD-35] counts as starts in the log and in the metrics', async () => {
    const { ask, batchOf, lines, finished, advance } = taking()
    read(await ask(batchOf('ann', 'bob')))
    await advance(0)
    expect(finished.map(([route, method, status]) => [route, method, status])).toEqual([
      ['/game/start', 'POST', 201],
      ['/game/start', 'POST', 201],
    ])
    expect(lines.map(({ message, request_id }) => [message, request_id])).toEqual([
      ['request', 'r0'],
      ['request', 'r1'],
    ])
  })

  it('[FWD-32] ends its starts when main has gone', async () => {
    const { ask, batchOf, parts, advance } = taking()
    parts.startAnswer = () => new Promise(() => {})
    let goAway = () => {}
    const onClientGone = (gone: () => void) => void (goAway = gone)
    read(await ask(batchOf('ann', 'bob'), { onClientGone }))
    await advance(0)
    expect(parts.starts.map(({ context }) => context.deadline.expired)).toEqual([false, false])
    goAway()
    expect(parts.starts.map(({ context }) => context.deadline.expired)).toEqual([true, true])
  })

  it('[FWD-27] ends its starts before they begin when main has gone before', async () => {
    const { ask, batchOf, parts, advance } = taking()
    read(await ask(batchOf('ann', 'bob'), { onClientGone: (gone) => gone() }))
    await advance(0)
    expect(parts.starts.map(({ context }) => context.deadline.expired)).toEqual([true, true])
  })

  it('[FWD-35] is taken only from a main server that has proved itself', async () => {
    const { ask, headers, batchOf, parts } = taking()
    for (const authorization of [undefined, `Bearer ${clusterCredentials().prove('operator', 'ann')}`]) {
      const response = await ask(batchOf('ann'), { headers: { ...headers, authorization } })
      expect(response.status).toBe(403)
    }
    expect(parts.starts).toEqual([])
  })

  it.each([
    ['a line without an end', '{}\n{"user_id":"ann"}'],
    ['headers that are no object', '1\n{"user_id":"ann"}\n'],
    ['a header that is no text', '{"x-request-id":1}\n{"user_id":"ann"}\n'],
    ['too many starts', '{}\n{"user_id":"ann"}\n'.repeat(MAX_BATCH_STARTS + 1)],
  ])('[FWD-35] is refused whole, with %s', async (_what, body) => {
    const { ask, parts } = taking()
    expect((await ask(body)).status).toBe(400)
    expect(parts.starts).toEqual([])
  })
})
