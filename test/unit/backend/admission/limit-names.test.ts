// Tests the names of the limits that no other test reaches, and what a server does with a name.
import { describe, expect, it, jest } from '@jest/globals'
import { LimitError } from '#src/backend/admission/admission.ts'
import { QueueRules } from '#src/backend/matches/rules/queue-rules.ts'
import { createCluster } from '#support/backend/match-cluster.ts'
import { ALICE, guestToken, matchServer } from '#support/backend/match-fixture.ts'
import { directRules } from '#support/direct-rules.ts'

describe('a rejection names its limit', () => {
  it('[LOAD-2390] if a ticket has had ten write conflicts', async () => {
    const { faults, put, advance } = createCluster()
    const write = jest.spyOn(faults.store, 'compareAndSet').mockResolvedValue(false)
    const outcome = put('ann').catch((error: unknown) => error)
    await advance(2_000)

    expect(await outcome).toMatchObject({ code: 'overloaded', limit: 'write_conflicts' })
    expect(write).toHaveBeenCalledTimes(10)
  })

  it('[LOAD-2390] if the match has changed while an abandoned move was waiting', async () => {
    const rules = directRules({ reduce: (_state, event) => ({ state: event }), view: () => null })
    const { play, regional, runtime } = createCluster({ rules })
    const { matchId, move, get } = await play('ann', 'bob')
    const { stateVersion } = await get()
    await move('bob', 'first')

    const outcome = regional.appDeps.matches.move(
      matchId,
      { userId: 'ann', moveJson: '"late"', stateVersion },
      { deadline: runtime.deadline(5_000) },
      { isAbandoned: () => true },
    )
    await expect(outcome).rejects.toMatchObject({ code: 'overloaded', limit: 'move_wait' })
  })

  it("[LOAD-2390] if one player's moves have used up that player's time in the rules", () => {
    const run = () => ({ result: { json: 'null' }, cpuMs: 200, reloadMs: 0 })
    const rules = new QueueRules({ run }, { monotonicNowMs: () => 0 })
    const flood = () => Array.from({ length: 5 }, () => rules.call('match', 'ann', {} as never))

    expect(flood).toThrow(expect.objectContaining({ code: 'rate_limited', limit: 'player_rules_time' }))
  })

  it('[LOAD-2390] if spectators watch 2,000 other matches', async () => {
    const { regional } = createCluster()
    const poll = (index: number) => regional.appDeps.spectators.poll(`match-${index}`, () => {})
    const polls = await Promise.allSettled(Array.from({ length: 2_001 }, (_, index) => poll(index)))

    expect(polls.slice(-2)).toMatchObject([
      { reason: { code: 'match_not_found' } },
      { reason: { code: 'overloaded', limit: 'spectated_matches' } },
    ])
  })

  it('[LOAD-2390] if the server follows 20,000 tickets without a socket', async () => {
    const { regional, put } = createCluster()
    const state = await put('ann')
    const follow = (userId: string) => {
      regional.followedTickets?.checkCapacity(userId)
      regional.followedTickets?.renew({ ...state, ticket: { ...state.ticket, userId }, status: 'canceled' })
    }
    for (let count = 1; count < 20_000; count++) follow(`player-${count}`)

    await expect(put('bob')).rejects.toMatchObject({ code: 'overloaded', limit: 'server_tickets' })
    expect(() => follow('player-1')).not.toThrow()
  })
})

describe('a request that a limit rejects', () => {
  const TICKET = '/game/players/alice/ticket'

  async function countOf({ appDeps }: ReturnType<typeof matchServer>, limit: string): Promise<number> {
    const { text } = await appDeps.metrics()
    return Number(new RegExp(`gamemesh_limit_rejections_total{limit="${limit}".*} (\\d+)`).exec(text)?.[1])
  }

  it('[LOAD-2391] is counted, and has the name in its log line', async () => {
    const server = matchServer()
    server.appDeps.rateLimiter.charge({ kind: 'player', userId: 'alice', expiresAtMs: Infinity }, 100)
    await server.send(ALICE, `DELETE ${TICKET}`).expect(429)

    const fields = { limit: 'player_requests', status: 429, user_id: 'alice' }
    expect(server.lines.filter((line) => line['limit'])).toMatchObject([
      { message: 'a limit is rejecting requests', ...fields },
      { message: 'request', ...fields },
    ])
    expect(await countOf(server, 'player_requests')).toBe(1)
  })

  it("[LOAD-2391] is logged with the client's own address if the proxy is trusted", async () => {
    const server = matchServer()
    server.app.set('trust proxy', 1)
    server.appDeps.rateLimiter.charge({ kind: 'player', userId: 'alice', expiresAtMs: Infinity }, 100)
    await server.send(ALICE, `DELETE ${TICKET}`).set('x-forwarded-for', '203.0.113.9').expect(429)

    expect(server.lines.find((line) => line['limit'])).toMatchObject({ network: '203.0.113.9' })
  })

  it.each([
    ['a guest', guestToken('alice'), 'warn', 'TRUST_PROXY'],
    ['an account', ALICE, 'info', 'limits.md#limit-names'],
  ])(
    '[LOAD-2391] by the transfer window of %s has the remedy that fits',
    async (_who, token, level, remedy) => {
      const server = matchServer()
      server.store.read = () => Promise.reject(new LimitError('overloaded', 'transfer_window'))
      await server.send(token, `GET ${TICKET}`).expect(503)

      expect(server.lines.find((line) => line['remedy'])).toMatchObject({
        level,
        remedy: expect.stringContaining(remedy),
      })
    },
  )

  it.each([
    ['is counted if its sender is still connected', false, 1],
    ['is not counted if its sender has disconnected', true, 0],
  ])('[LOAD-2391] on the socket %s', async (_title, isClosed, count) => {
    const server = matchServer()
    const caller = { kind: 'player', userId: 'alice', expiresAtMs: Infinity } as const
    const move = {
      text: '{}',
      caller,
      budget: undefined,
      userId: 'alice',
      address: '',
      isClosed: () => isClosed,
    }
    // The first five moves are invalid, and the sixth exceeds the limit.
    for (let sent = 0; sent < 5; sent++) await server.appDeps.moves.handleMessage(move)

    expect(await server.appDeps.moves.handleMessage(move)).toMatchObject({
      problem: { document: { limit: 'player_moves' } },
    })
    expect(await countOf(server, 'player_moves')).toBe(count)
  })
})
