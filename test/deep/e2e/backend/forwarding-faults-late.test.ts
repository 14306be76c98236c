// Tests a region that creates the session but whose response main cannot use.
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { FaultyRegions } from './faulty-regions.ts'
import { type Behavior, JSON_TYPE, rawResponse, proxy, proxyTo } from './stub-region.ts'

let users = 0
function newUser(): string {
  users += 1
  return `user-${users}`
}

const TOO_LATE = 'the region responds too late'
const neverRespond = () => {}

describe('when a region creates a session but its response is lost', () => {
  let fleet: FaultyRegions

  beforeAll(async () => {
    fleet = await FaultyRegions.start()
  })

  afterAll(() => fleet.close())

  const at = (region: string) => () => fleet.urlOf(region)

  it.each<[string, Behavior]>([
    [TOO_LATE, proxyTo(at('us'), neverRespond)],
    ['resets', proxyTo(at('us'), (_response, socket) => void socket.resetAndDestroy())],
    ['breaks off', proxyTo(at('us'), (response, socket) => void socket.end(response.slice(0, -9)))],
    ['answers garbage', proxyTo(at('us'), (_response, socket) => void socket.end('garbage'))],
    [
      'answers 500',
      proxyTo(at('us'), (_response, socket) => void socket.end(rawResponse(500, JSON_TYPE, '{}'))),
    ],
    [
      'the region reports that it is full',
      proxyTo(at('us'), (_response, socket) => void socket.end(rawResponse(429, JSON_TYPE, '{}'))),
    ],
  ])('[FWD-22] the next region and a retry both find the session: %s', async (fault, behavior) => {
    const stub = await fleet.stub(behavior)
    for (const key of [undefined, 'a-key']) {
      const user = newUser()
      const headers: Record<string, string> = key === undefined ? {} : { 'idempotency-key': key }
      const start = () =>
        fault === TOO_LATE
          ? fleet.startAndTimeOut(stub, user, headers)
          : fleet.start({ user_id: user, region: stub.region }, headers)
      const response = await start()
      expect(response).toMatchObject({ status: 200, body: { user_id: user, region: 'us', status: 'active' } })
      if (key === undefined) expect(response.body['session_id']).toBe(stub.requests[0]?.sessionId)
      expect(await start()).toMatchObject({ status: 200, body: response.body })
      expect(await fleet.sessionsOf(user)).toEqual([response.body])
    }
    await stub.idle()
  })

  it('[FWD-22] a start request that reaches two regions concurrently creates one session', async () => {
    const stub = await fleet.stub(async (start, socket) => {
      const [response = ''] = await Promise.all(
        ['eu', 'us', 'us', 'eu'].map((region) => proxy(fleet.urlOf(region), start)),
      )
      socket.end(response)
    })
    for (let index = 0; index < 10; index++) {
      const user = newUser()
      const { body } = await fleet.start({ user_id: user, region: stub.region })
      expect(await fleet.sessionsOf(user)).toEqual([body])
    }
  })

  it('[FWD-22] a start request that arrives after main has tried another region is ignored, even after the session ends', async () => {
    const stub = await fleet.stub((_start, socket) => void socket.destroy())
    const user = newUser()
    const { status, body } = await fleet.start({ user_id: user, region: stub.region })
    expect({ status, region: body['region'] }).toEqual({ status: 201, region: 'eu' })
    const [start] = stub.requests
    if (!start) throw new Error('the stand-in was not asked')
    expect(await proxy(fleet.urlOf('us'), start)).toContain(JSON.stringify(body))
    expect(await fleet.sessionsOf(user)).toEqual([body])

    const exit = await fleet.post('us', '/game/exit', { session_id: body['session_id'] })
    const ended = { ...body, status: 'exited', exited_at: exit.body['exited_at'] }
    expect(await proxy(fleet.urlOf('us'), start)).toContain('"status":"exited"')
    expect(await fleet.sessionsOf(user)).toEqual([ended])
  })
})

describe('a main server that does not accept sessions', () => {
  let fleet: FaultyRegions

  beforeAll(async () => {
    fleet = await FaultyRegions.start({ mainAcceptsSessions: false }, [])
  })

  afterAll(() => fleet.close())

  const atUs = () => fleet.urlOf('us')

  it('[FWD-25] reports an unknown outcome if the only region may have created the session, and a retry resolves it', async () => {
    const stub = await fleet.stub(proxyTo(atUs, neverRespond))
    const user = newUser()
    const response = await fleet.startAndTimeOut(stub, user)
    expect(response).toMatchObject({ status: 503, body: { code: 'outcome_unknown' } })
    expect(response.headers.get('retry-after')).toBe('1')
    const [session] = await fleet.sessionsOf(user)
    expect(session?.['session_id']).toBe(stub.requests[0]?.sessionId)

    stub.behavior = proxyTo(atUs, (text, socket) => void socket.end(text))
    const retry = await fleet.start({ user_id: user, region: stub.region })
    expect(retry).toMatchObject({ status: 200, body: { session_id: session?.['session_id'] } })
    expect(await fleet.sessionsOf(user)).toHaveLength(1)
    await stub.close()
  })

  it('[FWD-25] reports that no region is available if none is reachable or the only region rejects the request', async () => {
    const stub = await fleet.stub((_start, socket) => void socket.end(rawResponse(429, JSON_TYPE, '{}')))
    const request = () => fleet.start({ user_id: newUser(), region: stub.region })
    expect(await request()).toMatchObject({ status: 503, body: { code: 'no_region' } })
    await stub.close()
    const response = await request()
    expect(response).toMatchObject({ status: 503, body: { code: 'no_region' } })
    expect(response.headers.get('retry-after')).toBe('5')
  })
})
