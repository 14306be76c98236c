import type { Match, Member } from '../../../src/backend/matches/match.ts'
import type { QUEUE_MODES } from '../../../src/backend/matchmaking/queue.ts'
import { addMember, findTeam } from '../../../src/backend/matches/roster.ts'
import type { Sabotage } from '../fleet/fleet-server.ts'
import { failWrite, matchBug, MATCHES, onRequest, onWrite, RACES, withFields } from './match-bugs.ts'
import { type PlantedBug, withMethods } from './planted-bug.ts'

function lobbyBug(name: string, openSeats: (typeof QUEUE_MODES)[number], plant: () => Sabotage): PlantedBug {
  return matchBug(name, plant, { ...RACES, matches: { ...MATCHES, openSeats } })
}

/** After a conflict, seats the new member in the current row, and checks only `canSeat`. */
function seatAfterConflict(canSeat: (current: Match, member: Member, attempted: Match) => boolean): Sabotage {
  return {
    matches: (store) =>
      withMethods(store, {
        async compareAndSet(table, key, expected, row, deadline) {
          const isApplied = await store.compareAndSet(table, key, expected, row, deadline)
          const stored =
            !isApplied && table === 'matches' && (await store.read(table, key, 'serial', deadline))
          if (!stored) return isApplied
          const current: Match = { ...JSON.parse(stored.data), version: stored.version }
          const attempted: Match = JSON.parse(row.data)
          const member = attempted.members.at(-1)
          if (
            !member ||
            current.status === 'void' ||
            current.members.some(({ userId }) => userId === member.userId)
          )
            return false
          if (!canSeat(current, member, attempted)) return false
          const { version, ...data } = addMember(current, member)
          await store.compareAndSet(
            table,
            key,
            stored.version,
            { version: version + 1, data: JSON.stringify(data) },
            deadline,
          )
          return false
        },
      }),
  }
}

/** Bugs in lobbies, backfill and rules. */
export const LOBBY_BUGS: readonly PlantedBug[] = [
  lobbyBug('a join does not count the seats again after a conflict', 'shared_state', () =>
    seatAfterConflict((current, _member, attempted) => current.rosterVersion === attempted.rosterVersion),
  ),
  lobbyBug('a join ignores the roster version after a conflict', 'shared_state', () =>
    seatAfterConflict((current, { team }) => findTeam(current, 1, team) !== undefined),
  ),
  lobbyBug('a pending claim on a lobby is never voided', 'game_server', () =>
    onWrite<Match>('matches', ({ value }) =>
      value.lobby && value.rosterVersion > 1 ? failWrite() : undefined,
    ),
  ),
  lobbyBug('a retried move is applied again', 'rules', () =>
    onRequest(/^POST .*\/moves$/, (request, http) =>
      http.handle(withFields(request, { update_id: undefined })),
    ),
  ),
  lobbyBug('a move is acknowledged although its outcome is unknown', 'rules', () =>
    onRequest(/^POST .*\/moves$/, async (request, http) => {
      const response = await http.handle(request)
      return response.status === 503 ? { ...response, status: 204, body: '' } : response
    }),
  ),
  lobbyBug('a match forgets that it has rules when it ends', 'rules', () =>
    onWrite<Match>('matches', ({ value, send }) => {
      return value.status === 'ended' ? send({ ...value, hasRules: false }) : undefined
    }),
  ),
]
