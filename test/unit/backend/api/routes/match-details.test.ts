import { describe, expect, it } from '@jest/globals'
import type { Match } from '#src/backend/matches/match.ts'
import { hasSameDetails, matchDetailsView } from '#src/backend/schemas/match-views.ts'
import { createCluster } from '#support/backend/match-cluster.ts'
import { directRules } from '#support/direct-rules.ts'
import * as rules from '#support/secret-rules.ts'

/** Returns the rows of a private match before and after a move. */
async function playMove() {
  const { lobby, regional } = createCluster({ rules: directRules(rules) })
  const match = await lobby('ann', 'bob')
  await match.start('ann')
  const before = await match.move('bob', { outcome: { log: [{ data: 0 }] } })
  const after = await match.move('ann', {
    outcome: { turn: ['bob'], summary: 1, timerAtMs: 1e15, log: [{ data: 1 }] },
  })
  return { before, after, viewer: regional.appDeps.viewer }
}

const fromAnotherServer = (match: Match): Match => JSON.parse(JSON.stringify(match))

describe('the details of a match', () => {
  it('[LIVE-443] stay the same after a move, whichever server applied it', async () => {
    const { before, after } = await playMove()
    expect(hasSameDetails(before, after)).toBe(true)
    expect(hasSameDetails(before, fromAnotherServer(after))).toBe(true)
  })

  it('[LIVE-443] count as changed after every change that a running match can have', async () => {
    const { after } = await playMove()
    const [ann, bob] = after.members
    const withBob = (changes: object) => ({ ...after, members: [ann, { ...bob, ...changes }] }) as Match
    const departure = { order: 0, atMs: 0 }
    const pairs = [
      [after, { ...after, status: 'ended' }],
      [after, { ...after, backfill: true }],
      [after, { ...after, log: { ...after.log, isTruncated: true } }],
      [after, { ...after, members: [ann, bob, { ...bob, userId: 'cat' }] }],
      [after, withBob({ away: true })],
      [after, withBob({ departure })],
      [withBob({ departure }), withBob({ departure: { ...departure, isRemoved: true } })],
    ] as [Match, Match][]

    expect(pairs.filter(([a, b]) => hasSameDetails(a, b))).toEqual([])
  })

  it('[LIVE-443] show only fields that are compared, or that never change while the match runs', async () => {
    const { after, viewer } = await playMove()
    const readFields = new Set<string>()
    // Reports nested fields too, such as `members.away`.
    const watch = (value: unknown, path: string): unknown =>
      typeof value !== 'object' || value === null
        ? value
        : new Proxy(value, {
            get(target, field) {
              const name = Array.isArray(target) ? path : `${path}.${String(field)}`
              readFields.add(name.slice(1))
              return watch(Reflect.get(target, field), name)
            },
          })

    const [ann, bob] = after.members
    const members = [ann, { ...bob, departure: { order: 0, atMs: 0 } }]
    for (const userId of ['ann', 'bob'])
      matchDetailsView(watch({ ...after, members }, '') as Match, userId, viewer, true)

    // If you show a new field that can change, compare it in `hasSameDetails` before you add it here.
    const compared =
      'status backfill log log.isTruncated members members.away members.departure members.departure.order members.departure.isRemoved'
    const fixed =
      'matchId mode queue regions teams startedAtMs isAsync hosting members.userId members.team members.departure.atMs members.departure.isFromLobby'
    const fixedAtStart = 'lobby lobby.code lobby.isHostless lobby.isPublic lobby.rematch lobby.startError'
    expect(readFields).toEqual(new Set(`version ${compared} ${fixed} ${fixedAtStart}`.split(' ')))
  })
})
