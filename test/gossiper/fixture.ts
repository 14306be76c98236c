import { silentLogger } from '../../src/base/logger-port.ts'
import type { RequestHeaders } from '../../src/platform/http/messages.ts'
import { createPlayersApplication } from '../../src/gossiper/app.ts'
import { RequestRejectedError } from '../../src/platform/http/problems.ts'
import type { PlayerDeps } from '../../src/gossiper/router.ts'
import { pageTexts } from '../../src/platform/http/web-files.ts'
import { MAX_GOSSIP_BYTES } from '../../src/gossiper/peer-client.ts'
import { noGossiperEvents } from '../support/no-events.ts'
import { manualRuntime } from '../support/manual-runtime.ts'
import { plainBoard } from '../backend/players/samples.ts'

interface Asked {
  readonly headers?: RequestHeaders
  readonly body?: string | Uint8Array
  readonly certified?: boolean
}

interface Answer {
  readonly status: number
  readonly contentType: string | undefined
  readonly body: string
  readonly headers: Readonly<Record<string, string>>
}

/** A gossiper's HTTP interface without a server, and its board. */
export function playersFixture(overrides: Partial<PlayerDeps> = {}) {
  const board = plainBoard()
  const parts: PlayerDeps = {
    id: 'node1',
    board,
    runtime: manualRuntime().runtime,
    log: silentLogger,
    events: noGossiperEvents,
    metrics: async () => ({ contentType: 'text/plain', text: 'rounds 0\n' }),
    saved: async () => {},
    page: (shown) => pageTexts().players(shown, { script: 'page.js', styles: ['page.css'] }),
    pageFiles: [],
    ...overrides,
  }
  const application = createPlayersApplication(parts)
  const ask = async (
    method: string,
    target: string,
    { headers = {}, body = '', certified = false }: Asked = {},
  ): Promise<Answer> => {
    const answer = await application.handle({
      method,
      target,
      headers,
      connection: { authorized: certified },
      readBody: async () => {
        const bytes = Buffer.from(body)
        if (bytes.length > MAX_GOSSIP_BYTES) throw new RequestRejectedError('payload_too_large', 'too large')
        return bytes
      },
    })
    return {
      status: answer.status,
      contentType: answer.headers['content-type'],
      body: typeof answer.body === 'string' ? answer.body : Buffer.from(answer.body).toString(),
      headers: answer.headers,
    }
  }
  const gossip = (body: string, headers: Readonly<Record<string, string>> = {}) =>
    ask('POST', '/gossip', { body, headers: { 'content-type': 'application/json', ...headers } })
  return { board, ask, gossip, application }
}

export const problemOf = ({ status, contentType, body }: Answer) => ({
  status,
  contentType,
  ...JSON.parse(body),
})
