import { describe, expect, it } from '@jest/globals'
import { silentLogger } from '#src/base/logger-port.ts'
import type { Span } from '#src/base/tracer-port.ts'
import { Forwarder } from '#src/backend/forwarding/forwarder.ts'
import type { RequestTracer } from '#src/platform/http/middleware/request-context.ts'
import { clusterCredentials } from '#support/cluster-credentials.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { regionServer } from '#support/region-server.ts'
import { newMain } from '#support/backend/composed-main.ts'
import { bearer, get, post } from '#support/backend/api-fixture.ts'

const credentials = clusterCredentials()
const TRACEPARENT = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`
const EU = regionServer('eu')

/** Records its child spans and how it ended. */
class FakeSpan implements Span {
  readonly traceId: string
  readonly trace: Span['trace']
  readonly ended: unknown[] = []
  readonly calls: Array<readonly [name: string, span: FakeSpan]> = []

  constructor(traceId: string) {
    this.traceId = traceId
    this.trace = { traceparent: `00-${traceId}` }
  }

  startCall(name: string): Span {
    const span = new FakeSpan(`${this.traceId}.${this.calls.length}`)
    this.calls.push([name, span])
    return span
  }

  end(...args: unknown[]): void {
    this.ended.push(args)
  }
}

function tracedServer(isSampled: boolean) {
  const offered: unknown[] = []
  const span = new FakeSpan('t1')
  const tracer: RequestTracer = {
    start({ path }, parent, isTracedByMain) {
      offered.push([path, parent?.traceparent, isTracedByMain])
      return isSampled ? span : undefined
    },
  }
  const { app, lines } = newMain({}, undefined, { tracer })
  const start = (headers = {}) => post(app, '/game/start', { user_id: 'u' }, headers)
  const traceIds = () => lines.filter(({ message }) => message === 'request').map((line) => line['trace_id'])
  return { app, start, traceIds, offered, span }
}

describe('the trace of a request', () => {
  it('[TRC-2] includes the store calls and the status, and its ID appears in the log', async () => {
    const { start, traceIds, span } = tracedServer(true)
    await start().expect(201)
    expect(span.calls.map(([name]) => name)).toContain('store start')
    expect(span.ended).toEqual([[{ 'http.response.status_code': 201 }, false]])
    expect(traceIds()).toEqual(['t1'])
  })

  it('[TRC-2] is never started for probes and heartbeats, and is not logged unless it is sampled', async () => {
    const { app, start, traceIds, offered } = tracedServer(false)
    const { body } = await start().expect(201)
    await get(app, '/ready').expect(200)
    await post(app, `/game/sessions/${body.session_id}/heartbeat`, {}).expect(200)
    expect(offered).toEqual([['/game/start', undefined, false]])
    expect(traceIds()).toEqual([undefined, undefined, undefined])
  })

  it.each([
    ['an anonymous caller', false, undefined],
    ['main, with the credential for another region', false, credentials.issue('forward', 'us')],
    ['an operator', false, credentials.issue('operator', 'bob')],
    ['main', true, credentials.issue('forward', 'main')],
  ])('[TRC-3] can be forced by %s: %s', async (_who, isForced, token) => {
    const { start, offered } = tracedServer(false)
    const headers = { traceparent: TRACEPARENT, ...bearer(token) }
    await start({ ...headers, 'gamemesh-traced': 'true' })
    await start(headers)
    expect(offered).toEqual([
      ['/game/start', TRACEPARENT, isForced],
      ['/game/start', TRACEPARENT, false],
    ])
  })
})

describe('the trace of a forwarded start request', () => {
  it.each([true, false])(
    '[TRC-2, TRC-3] continues in the region only if main traces it: %s',
    async (isTraced) => {
      const sent: Array<Readonly<Record<string, string>>> = []
      const client = {
        send: async ({ headers }: { headers: Readonly<Record<string, string>> }) => {
          sent.push(headers)
          return { status: 503, headers: {}, body: '' }
        },
        close: async () => {},
      }
      const { runtime } = manualRuntime()
      const span = new FakeSpan('t1')
      const deadline = runtime.deadline(1_000, isTraced ? { span } : {})
      const context = { requestId: 'r', deadline, log: silentLogger, trace: { traceparent: TRACEPARENT } }
      const request = {
        sessionId: 's',
        userId: 'u',
        forwardedBody: {},
        idFrom: 'here',
        mayRepeat: false,
        earlierAttempts: 0,
      } as const
      await new Forwarder(client, 'main', credentials).forwardStart(EU, request, context)
      expect(sent[0]?.['traceparent']).toBe(isTraced ? '00-t1.0' : TRACEPARENT)
      expect(sent[0]?.['gamemesh-traced']).toBe(isTraced ? 'true' : undefined)
      expect(span.calls.map(([name, call]) => [name, call.ended])).toEqual(
        isTraced ? [['forward start', [[{ 'gamemesh.outcome': 'rejected' }, true]]]] : [],
      )
    },
  )
})
