// A proxy makes a server look older or newer than the client.
import { afterAll, beforeAll, expect } from '@jest/globals'
import type { Message } from '#support/e2e/websocket-frames.ts'
import { SECRET_RULES } from '#support/queues.ts'
import { Cluster, DUEL, NO_PROCESSES } from '#support/conformance/cluster.ts'
import { type Context, scenario } from './scenario.ts'

const UNKNOWN_FIELD = { added_later: { list: [1.5, null, 'text'] } }
const NEWER_STATUSES: Readonly<Record<string, string>> = {
  active: 'idle',
  waiting: 'searching',
  matched: 'seated',
  running: 'overtime',
}

let cluster: Cluster

beforeAll(async () => {
  cluster = await Cluster.startMainOnly(
    { duel: DUEL, 'secret-duel': { ...DUEL, rules: SECRET_RULES } },
    NO_PROCESSES,
  )
})

afterAll(() => cluster[Symbol.asyncDispose]())

/** Adds a field, and replaces the end reason and every status that is not final. */
function fromNewerServer(message: Message): Message {
  const { status, end_reason, match } = message
  return {
    ...message,
    ...UNKNOWN_FIELD,
    status: NEWER_STATUSES[String(status)] ?? status,
    end_reason: end_reason && 'forfeited',
    match: match && fromNewerServer(match as Message),
  }
}

async function startMatch({ cleanup, join, unique: pool }: Context, queue: string, isNewer = false) {
  const network = await cluster.openNetwork(cleanup)
  if (isNewer) {
    network.editMessages((message) => [{ type: 'added_later', match: 1 }, fromNewerServer(message)])
    network.editResponses(({ status, body }) => ({ status, body: fromNewerServer(body) }))
  }
  const player = await join(network.url)
  const session = await cluster.startOpponent(cleanup)
  const [, opponent] = await Promise.all([
    player.call('play', { queue, pool }),
    session.play<{ state: unknown[] }>(queue, { pool }),
  ])
  return { network, player, opponent }
}

scenario('[UPG-142] Version: appears in the metrics', async ({ cleanup, join }) => {
  const network = await cluster.openNetwork(cleanup)
  await join(network.url)

  const query = new URL(network.sockets()[0]?.path ?? '', network.url).searchParams
  const minor = query.get('client_version')?.split('.', 2).join('.')
  expect(await (await fetch(`${cluster.url}/metrics`)).text()).toContain(
    `gamemesh_client_sockets{client="${query.get('client')}",version="${minor}"`,
  )
})

scenario(
  '[UPG-148] Newer server: unknown fields, messages, statuses and close codes change nothing',
  async (context) => {
    const { network, player, opponent } = await startMatch(context, 'duel', true)
    expect(await player.call('describe')).toMatchObject({ status: 'running', is_session_match: true })

    network.closeSockets(4499)
    await player.waitFor('a new socket', () => player.history.length >= 3)
    await player.call('append', { item: 'mine' })
    await opponent.update((items) => [...(items ?? []), 'theirs'])
    await player.event('change', ({ state }) => String(state) === 'mine,theirs')
    expect(await player.save(1)).toBe(true)
    expect(await player.call('list')).toMatchObject([{ match_id: opponent.id, open: true }])
    expect(player.events('match_ended')).toEqual([])

    await opponent.end()
    expect(await player.event('match_ended')).toMatchObject({ reason: 'other' })
    await player.call('exit')
    await player.event('ended')
    expect(player.history.filter((step) => step !== 'live' && step !== 'reconnecting')).toEqual(['exited'])
    expect(await cluster.get(`sessions/${player.sessionId}`)).toMatchObject({ status: 'exited' })
  },
)

scenario(
  '[UPG-147] Older server: an unsupported message is reported, and the score is saved',
  async (context) => {
    const network = await cluster.openNetwork(context.cleanup)
    const player = await context.join(network.url)
    const error = {
      type: 'error',
      code: 'unsupported_message',
      detail: 'Unsupported.',
      message_type: 'dance',
    }
    // The error arrives while the first score, whose stamp is 0, is waiting for its response.
    network.editMessages((message) => (message['write'] === 0 ? [error, message] : message))

    expect(await player.save(7)).toBe(true)

    expect(await player.event('message_rejected')).toEqual({ code: 'unsupported_message' })
    expect(await cluster.get(`players/${player.userId}`)).toMatchObject({ score: 7 })
    expect(player.history).not.toContain('rejected')
  },
)

scenario('[UPG-147, UPG-149] Other version: a rejected request does not end the match', async (context) => {
  const { network, player, opponent } = await startMatch(context, 'secret-duel')
  const rejectOnce = (status: number, code: string) =>
    network.editResponses((response) => {
      if (!/\/(matches|backfill)$/.test(response.path)) return response
      network.editResponses(undefined)
      return { status, body: { status, code, detail: 'Rejected.' } }
    })

  for (const [call, status, code] of [
    ['list', 404, 'not_found'],
    ['backfill', 404, 'not_found'],
    ['backfill', 400, 'invalid_request'],
    ['backfill', 409, 'added_later'],
  ] as const) {
    rejectOnce(status, code)
    await expect(player.call(call, { open: false })).rejects.toMatchObject({ code })
  }
  rejectOnce(503, 'added_later')
  expect(await player.call('list')).toMatchObject([{ match_id: opponent.id, open: true }])

  const problem = { status: 503, code: 'match_unsupported', detail: 'Rejected.' }
  network.editMessages((message) =>
    message['type'] === 'move_applied' ? { ...message, type: 'move_failed', problem } : message,
  )
  await player.call('move', { move: 'mine' })
  expect(network.moves.at(-1)).toMatchObject({ transport: 'http' })
  expect(await player.call('describe')).toMatchObject({ status: 'running', is_session_match: true })
  expect([...player.events('match_ended'), ...player.events('ended')]).toEqual([])
})
