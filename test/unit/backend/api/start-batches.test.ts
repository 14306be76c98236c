import { describe, expect, it } from '@jest/globals'
import request from 'supertest'
import {
  BatchResponseParser,
  NDJSON_TYPE,
  MAX_BATCH_BYTES,
  MAX_BATCH_STARTS,
  START_BATCH_PATH,
} from '../../../../src/backend/schemas/start-batch.ts'
import type { IncomingResponse } from '../../../../src/backend/regions/ports.ts'
import { serveInMemory, type SimRequest } from '../../../support/simulation/world/sim-http.ts'
import { clusterCredentials } from '../../../support/cluster-credentials.ts'
import { bearer, fixture, SESSION_ID } from '../../../support/backend/api-fixture.ts'

const credentials = clusterCredentials()
const HEADERS = { 'gamemesh-forwarded': 'main', 'content-type': NDJSON_TYPE }
const FROM_MAIN = { ...HEADERS, ...bearer(credentials.issue('forward', 'eu')) }

const sessionId = (index: number) => `${SESSION_ID.slice(0, -1)}${index}`

function toBatch(...userIds: string[]): string {
  return userIds
    .flatMap((userId, index) => [
      { 'x-request-id': `r${index}`, 'gamemesh-session-id': sessionId(index) },
      { user_id: userId },
    ])
    .map((line) => `${JSON.stringify(line)}\n`)
    .join('')
}

function newRegion() {
  const server = fixture('regional')
  const send = (batch: string, headers: Record<string, string> = FROM_MAIN) =>
    request(server.app).post(START_BATCH_PATH).set(headers).send(batch)

  /** Sends the batch in memory, so that a test can inspect a partial response or disconnect at an exact point. */
  function stream(batch: string, options: Partial<SimRequest> = {}) {
    const responses = new Map<number, IncomingResponse>()
    const reader = new BatchResponseParser((index, response) => responses.set(index, response))
    const state: { finalStatus?: number } = {}
    const onChunk = (chunk: string) => reader.add(chunk)
    void serveInMemory(server.app)
      .handle({
        method: 'POST',
        target: START_BATCH_PATH,
        headers: FROM_MAIN,
        body: batch,
        onChunk,
        ...options,
      })
      .then(({ status }) => (state.finalStatus = status))
    return { responses, state }
  }
  return { ...server, send, stream }
}

describe('POST /game/starts', () => {
  it('streams each response when it is ready, and isolates a failed request from the rest of the batch', async () => {
    const { stream, fakes, advance } = newRegion()
    const create = fakes.handleStart
    const slowStart = Promise.withResolvers<void>()
    fakes.handleStart = async (call) => {
      if (call.request.userId === 'slow') await slowStart.promise
      if (call.request.userId === 'buggy') throw new Error('a bug')
      return create(call)
    }
    const { responses, state } = stream(toBatch('ann', 'slow', '', 'buggy', 'bob'))
    await advance(0)
    expect([0, 1, 2, 3, 4].map((index) => responses.get(index)?.status)).toEqual([
      201,
      undefined,
      400,
      500,
      201,
    ])
    expect(JSON.parse(responses.get(4)?.body ?? '')).toMatchObject({
      user_id: 'bob',
      session_id: sessionId(4),
    })
    expect(state.finalStatus).toBeUndefined()
    slowStart.resolve()
    await advance(0)
    expect(responses.get(1)?.status).toBe(201)
    expect(state.finalStatus).toBe(200)
  })

  it('logs and measures each start request instead of the batch', async () => {
    const { send, lines, finished } = newRegion()
    const { status, type } = await send(toBatch('ann', 'bob'))
    expect([status, type]).toEqual([200, NDJSON_TYPE])
    expect(finished.map((measurement) => measurement.slice(0, 3))).toEqual([
      ['/game/start', 'POST', 201],
      ['/game/start', 'POST', 201],
    ])
    expect(lines.map(({ message, request_id }) => [message, request_id])).toEqual([
      ['request', 'r0'],
      ['request', 'r1'],
    ])
  })

  it('cancels the batched requests when main disconnects', async () => {
    const { stream, fakes, advance } = newRegion()
    fakes.handleStart = () => new Promise(() => {})
    let disconnect = () => {}
    stream(toBatch('ann', 'bob'), { onDisconnect: (close) => void (disconnect = close) })
    await advance(0)
    expect(fakes.starts.map(({ context }) => context.deadline.expired)).toEqual([false, false])
    disconnect()
    expect(fakes.starts.map(({ context }) => context.deadline.expired)).toEqual([true, true])
  })

  it('[FWD-4] does not run the batched requests if main has already disconnected', async () => {
    const { stream, fakes, advance } = newRegion()
    const create = fakes.handleStart
    const wasCanceled: boolean[] = []
    fakes.handleStart = (call) => {
      wasCanceled.push(call.context.deadline.expired)
      return create(call)
    }
    stream(toBatch('ann', 'bob'), { onDisconnect: (disconnect) => disconnect() })
    await advance(0)
    expect(wasCanceled).toEqual([true, true])
  })

  it.each([
    ['an anonymous caller', undefined],
    ['an operator', credentials.issue('operator', 'ann')],
    ['main, with the credential for another region', credentials.issue('forward', 'us')],
  ])('rejects a batch from %s, even in an open cluster', async (_who, token) => {
    const { send, fakes } = newRegion()
    await send(toBatch('ann'), { ...HEADERS, ...bearer(token) }).expect(403)
    expect(fakes.starts).toEqual([])
  })

  it.each([
    ['an unterminated line', '{}\n{"user_id":"ann"}', 400],
    ['headers that are not an object', '1\n{"user_id":"ann"}\n', 400],
    ['a header that is not a string', '{"x-request-id":1}\n{"user_id":"ann"}\n', 400],
    ['too many starts', '{}\n{"user_id":"ann"}\n'.repeat(MAX_BATCH_STARTS + 1), 400],
    ['too many bytes', `{}\n${'{"user_id":"ann"}'.padEnd(MAX_BATCH_BYTES)}\n`, 413],
  ])('rejects the whole batch if it has %s', async (_what, batch, status) => {
    const { send, fakes } = newRegion()
    await send(batch).expect(status)
    expect(fakes.starts).toEqual([])
  })
})
