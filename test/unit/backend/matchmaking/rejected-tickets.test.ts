import { describe, expect, it, jest } from '@jest/globals'
import type { Rules } from '#src/backend/index.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { toParty } from '#src/backend/matchmaking/ticket.ts'
import { directRules } from '#support/direct-rules.ts'
import { createCluster } from '#support/backend/match-cluster.ts'

const REASON = 'That deck is banned.'
const BANNED = { dataJson: '"banned"' }
const MALFORMED = { dataJson: '"malformed"' }

/** A move replaces the state. In the states `banned` and `malformed`, a match treats every ticket as such. */
const reduce: Rules['reduce'] = (state, event, { players }) => {
  if (event.type === 'move') return { state: event.move }
  const having = (value: string) => players.filter(({ data }) => data === value || state === value)
  if (having('malformed').length > 0) throw new Error('a bug in the rules')

  const reject = having('banned').map(({ userId }) => userId)
  return reject.length > 0 ? { error: REASON, reject } : { state, backfill: true }
}

function withRules(queue: Partial<Queue> = {}, rules = reduce) {
  const cluster = createCluster({ rules: directRules({ reduce: rules, view: () => null }), ...queue })
  const statuses = (...userIds: string[]) =>
    Promise.all(userIds.map(async (userId) => (await cluster.get(userId)).status))
  return { ...cluster, statuses }
}

/** Returns a running match with two free seats on each team. */
async function openMatch() {
  const cluster = withRules({ teamSize: 3, widenMs: 0 })
  cluster.connect('ann')
  return { ...cluster, match: await cluster.play('ann', 'bob') }
}

describe('a join', () => {
  it('[MATCH-260] that the rules reject closes only the tickets of that party, with the reason', async () => {
    const { match, connect, put, get, advance, statuses, errors } = await openMatch()
    const feed = connect('eve')
    const party = toParty(['eve', 'friend'])
    await Promise.all([put('eve', 1, { ...BANNED, party }), put('friend', 1, { party }), put('cat')])
    await advance(1_000)

    expect(feed.latest()).toMatchObject({ status: 'rejected', reason: REASON })
    expect(await statuses('friend', 'cat')).toEqual(['rejected', 'matched'])
    expect(errors).toEqual([])

    await put('eve')
    await advance(6_000)
    expect((await get('eve')).match).toMatchObject({ matchId: match.matchId, backfill: true })
  })

  it.each([BANNED, MALFORMED])('[MATCH-260] with $dataJson data never closes backfill', async (data) => {
    const { match, put, get, cancel, advance } = await openMatch()
    for (const userId of ['eve', 'mallory', 'eve', 'trudy', 'mallory', 'eve']) {
      await put(userId, undefined, data)
      await advance(6_000)
      await cancel(userId)
    }

    await put('cat')
    await advance(6_000)
    expect(await get('cat')).toMatchObject({ status: 'matched', match: { matchId: match.matchId } })
  })

  it.each([
    ['rejects', 'banned', ['rejected', 'rejected', 'rejected', 'matched', 'matched']],
    ['fails for', 'malformed', ['matched', 'matched', 'matched', 'matched', 'matched']],
  ])('[MATCH-261] to a match that %s everyone does not drain the queue', async (_what, state, expected) => {
    const { match, connect, put, advance, statuses } = await openMatch()
    await match.move('ann', state)
    const userIds = ['a', 'b', 'c', 'd', 'e']
    for (const userId of userIds) {
      connect(userId)
      await put(userId)
      await advance(8_000)
    }

    expect(await statuses(...userIds)).toEqual(expected)
  })

  it.each([
    [BANNED, REASON],
    [MALFORMED, expect.stringContaining('rules')],
  ])('[MATCH-260] by code with %j is rejected, and counts toward the cooldown', async (data, reason) => {
    const { lobby: createLobby, put } = withRules({ teams: 3 })
    const lobby = await createLobby('ann', 'bob')
    await lobby.start('ann')
    const join = () => put('eve', undefined, { ...data, lobby: lobby.code })

    for (let count = 0; count < 5; count++)
      expect(await join()).toMatchObject({ status: 'rejected', ticket: { reason } })
    await expect(join()).rejects.toMatchObject({ code: 'cooldown' })
    expect(await lobby.join('cat')).toMatchObject({ status: 'matched' })
  })
})

describe('a start', () => {
  it('[MATCH-262] rejects the players whom the rules name, and costs the others nothing', async () => {
    const { connect, put, cancel, play, advance, statuses } = withRules()
    const feed = connect('eve')
    await put('ann')
    for (let count = 0; count < 5; count++) {
      await put('eve', undefined, BANNED)
      await advance(500)
      expect(feed.latest()).toMatchObject({ status: 'rejected', reason: REASON })
      expect(await cancel('ann')).toMatchObject({ status: 'canceled' })
      await put('ann')
    }

    await expect(put('eve')).rejects.toMatchObject({ code: 'cooldown' })
    await play('bob')
    expect(await statuses('ann', 'bob')).toEqual(['matched', 'matched'])
  })

  it('[MATCH-263] that keeps failing because of one ticket does not keep the others from playing', async () => {
    const { connect, put, play, advance, statuses } = withRules()
    connect('eve')
    await put('eve', 1, MALFORMED)
    const others = Array.from({ length: 20 }, (_, index) => `player-${index}`)
    for (const userId of others) {
      connect(userId)
      await play(userId)
      await advance(1_500)
    }
    await advance(16_000)

    expect(await statuses('eve', ...others)).toEqual(['waiting', ...others.map(() => 'matched')])
  })

  it('[MATCH-263] that the time budget interrupts also backs off', async () => {
    // An interrupted call that got little CPU time counts as busy, not as failed.
    const result = { isInterrupted: true } as const
    const run = jest.fn(() => ({ result, cpuMs: 1, reloadMs: 0 }))
    const { connect, play, advance, statuses } = withRules({
      rules: { digest: '', createRunner: () => ({ run }) },
    })
    for (const userId of ['eve', 'mallory']) connect(userId)
    await play('eve', 'mallory')
    await advance(30_000)

    expect(run.mock.calls.length).toBeLessThan(10)
    expect(await statuses('eve', 'mallory')).toEqual(['waiting', 'waiting'])
  })

  it('[MATCH-262] rejects the whole party of a named player', async () => {
    const { put, play, statuses } = withRules({ teamSize: 2, minPlayers: 4 })
    const party = toParty(['eve', 'friend'])
    await Promise.all([put('eve', 1, { ...BANNED, party }), put('friend', 1, { party })])
    await play('ann', 'bob')
    await play('cat', 'dan')

    expect(await statuses('eve', 'friend', 'ann', 'bob')).toEqual([
      'rejected',
      'rejected',
      'matched',
      'matched',
    ])
  })

  it.each([{}, { reject: ['stranger'] }])(
    '[MATCH-262] rejects everyone after an error with %j',
    async (fields) => {
      const { play, statuses } = withRules({}, () => ({ error: REASON, ...fields }))
      await play('ann', 'bob')

      expect(await statuses('ann', 'bob')).toEqual(['rejected', 'rejected'])
    },
  )
})
