import { afterEach, beforeEach, expect, it, jest } from '@jest/globals'
import request from 'supertest'
import type { SessionEvent } from '#src/backend/index.ts'
import { SWEEP_GRACE_MS } from '#src/backend/sessions/expiry-sweep.ts'
import { InProcessCluster } from '../cluster.ts'
import { eventually } from '../eventually.ts'

/** The contract for `onSessionEvent` on any store. `storeVariables` must select a new, empty store on each call. */
export function sessionEventsContract(storeVariables: () => Promise<Record<string, string>>): void {
  let servers: InProcessCluster
  beforeEach(() => void (servers = new InProcessCluster()))
  afterEach(async () => {
    await servers.close()
    jest.restoreAllMocks()
  })

  async function serve(variables: Record<string, string>, events: string[] = []) {
    const onSessionEvent = ({ type, session }: SessionEvent) =>
      events.push(`${type} ${session.sessionId} ${session.region} ${session.status}`)
    const server = await servers.addServer(variables, { onSessionEvent })
    const api = request(server.url)
    const start = async (key: string): Promise<string> =>
      (await api.post('/game/start').set('idempotency-key', key).send({ user_id: 'ann' })).body.session_id
    return { server, api, events, start }
  }

  it('[EXT-4] emits one event when a session is started, replaced, relocated or ended, even if requests are retried', async () => {
    const { api, events, start } = await serve({
      ...(await storeVariables()),
      ACTIVE_SESSION_POLICY: 'replace',
    })
    const first = await start('first')
    await start('first')
    const second = await start('second')
    await api.post('/api/regions/register').send({ region: 'eu', base_url: 'http://127.0.0.1:1' }).expect(200)
    for (const _ of [1, 2])
      await api.post(`/game/sessions/${second}/relocate`).send({ region: 'eu' }).expect(200)
    for (const _ of [1, 2]) await api.post('/game/exit').send({ session_id: second }).expect(200)
    expect(events).toEqual([
      `started ${first} main active`,
      `ended ${first} main exited`,
      `started ${second} main active`,
      `relocated ${second} eu active`,
      `ended ${second} eu exited`,
    ])
  })

  it('[EXT-4] emits one event when a session expires, even if no request accesses the session', async () => {
    const variables = { ...(await storeVariables()), SESSION_TTL_SECONDS: '1' }
    // The session starts in the past, so that the test does not wait for the sweep's grace period.
    const { now } = Date
    const clock = jest.spyOn(Date, 'now').mockImplementation(() => now() - SWEEP_GRACE_MS)
    const { server, events, start } = await serve(variables)
    const id = await start('only')
    await server.close()
    clock.mockRestore()

    const { api } = await serve(variables, events)
    await eventually('the expiry', () => events[1])
    await api.post('/game/exit').send({ session_id: id }).expect(200)
    expect(events).toEqual([`started ${id} main active`, `ended ${id} main expired`])
  })
}
