// Plays the attacker's guests in their own thread, so that they do not delay the clients that are being measured.
import { once } from 'node:events'
import { type MessagePort, parentPort, workerData } from 'node:worker_threads'
import { request } from 'undici'
import { callApi } from '../../test/support/call-api.ts'
import { startSession } from '../../test/support/load/population.ts'

export interface FloodResult {
  /** The number of responses with each limit, error code or status. */
  readonly outcomes: Record<string, number>
  readonly received: number
}

const GUESTS = 100
/** The longest text, in characters that take four bytes each. */
const BODY = JSON.stringify({ text: '🎲'.repeat(500) })

const urls: readonly string[] = workerData
const parent = parentPort as MessagePort
const result = { outcomes: {} as FloodResult['outcomes'], received: 0 }
const guests: { readonly url: string; readonly token: string }[] = []

let code: string | undefined
for (let guest = 0; guest < GUESTS; guest++) {
  const [region, url = ''] = guest % 2 === 0 ? ['eu', urls[1]] : ['us', urls[2]]
  const { user_id: userId, token } = (await callApi({ url }, 'POST /game/guests')).body
  const session = await startSession([url], userId, region, { token })
  session.on('chat', () => result.received++)
  const lobby = await (code ? session.joinLobby(code) : session.createLobby('party'))
  code ??= lobby.code
  guests.push({ url: `${url}/game/matches/${lobby.id}/chat`, token })
}
parent.postMessage('ready', [])

const [seconds] = await once(parent, 'message')
const endMs = performance.now() + seconds * 1_000
await Promise.all(
  guests.map(async ({ url, token }) => {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
    while (performance.now() < endMs) {
      const { statusCode, body } = await request(url, { method: 'POST', headers, body: BODY })
      const problem = JSON.parse((await body.text()) || '{}')
      const outcome = problem.limit ?? problem.code ?? statusCode
      result.outcomes[outcome] = (result.outcomes[outcome] ?? 0) + 1
    }
  }),
)
parent.postMessage(result satisfies FloodResult, [])
