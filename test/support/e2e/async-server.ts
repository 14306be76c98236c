import request from 'supertest'
import type { OnMatchEvent } from '#src/backend/index.ts'
import { matchListResponse, ticketResponse } from '#src/backend/schemas/match.ts'
import type { InProcessCluster } from '../cluster.ts'
import { SECRET_RULES } from '../queues.ts'

const MATCH_QUEUES = { daily: { teams: 2, team_size: 1, async: true, rules: SECRET_RULES } }

/** Starts a server with the asynchronous queue `daily`. Its responses are checked against the OpenAPI schemas. */
export async function addAsyncServer(cluster: InProcessCluster, onMatchEvent: OnMatchEvent) {
  const { url } = await cluster.addServer({ MATCH_QUEUES }, { onMatchEvent })

  async function enter(userId: string, lobby = 'new') {
    const put = request(url).put(`/game/players/${userId}/ticket`)
    return ticketResponse.parse((await put.send({ queue: 'daily', lobby }).expect(201)).body)
  }

  return {
    url,
    enter,
    /** Returns the ID of a running match. */
    async startMatch(host: string, guest: string): Promise<string> {
      const { match } = await enter(host)
      return (await enter(guest, match?.code)).match?.match_id ?? ''
    },
    /** The rules return `outcome`. */
    async move(matchId: string, userId: string, outcome: object): Promise<void> {
      const body = { move: { outcome }, state_version: 1, user_id: userId }
      await request(url).post(`/game/matches/${matchId}/moves`).send(body).expect(200)
    },
    async list(userId: string) {
      const { body } = await request(url).get(`/game/players/${userId}/matches`).expect(200)
      return matchListResponse.parse(body).matches
    },
  }
}
