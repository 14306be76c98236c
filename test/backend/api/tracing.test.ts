import { describe, expect, it } from '@jest/globals'
import { silentLogger } from '../../../src/base/logger-port.ts'
import type { Span } from '../../../src/base/tracer-port.ts'
import { Access } from '../../../src/backend/auth/access.ts'
import { createApplication } from '../../../src/platform/http/application.ts'
import { Forwarder } from '../../../src/backend/forwarding/forwarder.ts'
import { StartSender } from '../../../src/backend/forwarding/start-sender.ts'
import type { Route } from '../../../src/platform/http/router.ts'
import { clusterCredentials } from '../../support/cluster-credentials.ts'
import { manualRuntime } from '../../support/manual-runtime.ts'
import { regionServer } from '../../support/region-server.ts'
import { type LogLine, post, recordingLog, send } from './fixture.ts'

const proofs = clusterCredentials()
const TRACEPARENT = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`
const EU = regionServer('eu')

/** Records the calls within it, with their ends. */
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

  end(...given: unknown[]): void {
    this.ended.push(given)
  }
}

function tracedServer(isChosen: boolean) {
  const { runtime } = manualRuntime()
  const lines: LogLine[] = []
  const asked: unknown[] = []
  const span = new FakeSpan('t1')
  const route: Route = {
    method: 'POST',
    path: '/work',
    callers: ['player', 'main'],
    handle: ({ context }) => ({ status: 200, body: { isTraced: context.deadline.span === span } }),
  }
  const application = createApplication({
    routes: [route, { ...route, path: '/probe', quiet: true }],
    runtime,
    log: recordingLog(lines),
    requestTimeoutMs: 5_000,
    access: new Access({ proofs, region: 'eu' }),
    tracer: {
      start: ({ path }, parent, isTracedByMain) => {
        asked.push([path, parent?.traceparent, isTracedByMain])
        return isChosen ? span : undefined
      },
    },
  })
  return { application, lines, asked, span }
}

describe('the trace of a request', () => {
  it('[TRC-2] ends with its status, reaches the route, and is named in the log', async () => {
    const { application, lines, span } = tracedServer(true)
    expect((await post(application, '/work', {})).json).toEqual({ isTraced: true })
    expect(span.ended).toEqual([[{ 'http.response.status_code': 200 }, false]])
    expect(lines).toEqual([expect.objectContaining({ message: 'request', trace_id: 't1' })])
  })

  it('[TRC-2] is not made for probes and heartbeats, and is absent from the log of other requests', async () => {
    const { application, lines, asked } = tracedServer(false)
    expect((await post(application, '/probe', {})).json).toEqual({ isTraced: false })
    expect(asked).toEqual([])
    await post(application, '/work', {})
    expect(asked).toHaveLength(1)
    expect(lines.map((line) => line['trace_id'])).toEqual([undefined, undefined])
  })

  it.each([
    ['anyone', undefined, false],
    ['main of another region', proofs.prove('forward', 'us'), false],
    ['an operator', proofs.prove('operator', 'bob'), false],
    ['main', proofs.prove('forward', 'eu'), true],
  ])('[TRC-4] the claim that a request is traced, made by %s', async (_who, token, counts) => {
    const { application, asked } = tracedServer(false)
    const authorization = token === undefined ? {} : { authorization: `Bearer ${token}` }
    const headers = { traceparent: TRACEPARENT, ...authorization }
    await send(application, 'POST', '/work', { headers: { ...headers, 'gamemesh-traced': 'true' } })
    await send(application, 'POST', '/work', { headers })
    expect(asked).toEqual([
      ['/work', TRACEPARENT, counts],
      ['/work', TRACEPARENT, false],
    ])
  })
})

describe('the trace of a forwarded start', () => {
  it.each([true, false])(
    '[TRC-2, TRC-4] is continued by the region only if main traces it: %s',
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
      const deadline = runtime.deadline(1_000)
      const span = new FakeSpan('t1')
      if (isTraced) deadline.span = span
      const context = { requestId: 'r', deadline, log: silentLogger, trace: { traceparent: TRACEPARENT } }
      const request = {
        sessionId: 's',
        userId: 'u',
        idFrom: 'here',
        mayRepeat: false,
        earlierAttempts: 0,
      } as const
      await new Forwarder(new StartSender(client, runtime), 'main', proofs).forwardStart(EU, request, context)
      expect(sent[0]?.['traceparent']).toBe(isTraced ? '00-t1.0' : TRACEPARENT)
      expect(sent[0]?.['gamemesh-traced']).toBe(isTraced ? 'true' : undefined)
      expect(span.calls.map(([name, call]) => [name, call.ended])).toEqual(
        isTraced ? [['forward start', [[{ 'gamemesh.outcome': 'refused' }, true]]]] : [],
      )
    },
  )
})
