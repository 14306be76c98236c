import type { Match, Member } from '../../../../src/backend/matches/match.ts'
import type { QUEUE_MODES } from '../../../../src/backend/matchmaking/queue.ts'
import { addMember, findTeam } from '../../../../src/backend/matches/roster.ts'
import type { FleetPlan } from '../fleet/fleet-plan.ts'
import type { Sabotage } from '../fleet/fleet-server.ts'
import type { GameState } from '../fleet/matches/sim-rules.ts'
import { withSockets } from './live-bugs.ts'
import { failWrite, matchBug, MATCHES, onRequest, onWrite, RACES, withFields } from './match-bugs.ts'
import { type PlantedBug, withMethods } from './planted-bug.ts'

function lobbyPlan(openSeats: (typeof QUEUE_MODES)[number]): Partial<FleetPlan> {
  return { ...RACES, matches: { ...MATCHES, openSeats } }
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

/** Gives every event of a write the random number of the first, as if the seed advanced only once per write. */
function reuseRolls(): Sabotage {
  return {
    matches(store) {
      const stateVersions = new Map<string, number>()
      return withMethods(store, {
        async read(table, key, ...args) {
          const row = await store.read(table, key, ...args)
          if (row) stateVersions.set(`${key} ${row.version}`, JSON.parse(row.data).stateVersion)
          return row
        },
        compareAndSet(table, key, expected, row, deadline) {
          const from = stateVersions.get(`${key} ${expected}`)
          if (!from) return store.compareAndSet(table, key, expected, row, deadline)

          const match: Match = JSON.parse(row.data)
          const state: Partial<GameState> = JSON.parse(match.stateJson)
          const [first, ...others] = state.events?.slice(from) ?? []
          for (const event of others) event.roll = first?.roll ?? 0

          const data = JSON.stringify({ ...match, stateJson: JSON.stringify(state) })
          return store.compareAndSet(table, key, expected, { ...row, data }, deadline)
        },
      })
    },
  }
}

/** Replaces each message that a server sends on a socket. */
function onServerMessage(rewrite: (text: string) => string): Sabotage {
  return {
    http: (http) =>
      withSockets(http, (socket) => withMethods(socket, { send: (text) => socket.send(rewrite(text)) })),
  }
}

const BUGS: readonly PlantedBug[] = [
  {
    name: 'a join does not count the seats again after a conflict',
    rule: 'a match has more members than seats',
    plant: () =>
      seatAfterConflict((current, _member, attempted) => current.rosterVersion === attempted.rosterVersion),
    plan: lobbyPlan('shared_state'),
  },
  {
    name: 'a join ignores the roster version after a conflict',
    rule: 'a ticket has two outcomes',
    plant: () => seatAfterConflict((current, { team }) => findTeam(current, 1, team) !== undefined),
    plan: lobbyPlan('shared_state'),
  },
  {
    name: 'a pending claim on a lobby is never voided',
    rule: 'a player is stuck after the faults ended',
    plant: () =>
      onWrite<Match>('matches', ({ value }) =>
        value.lobby && value.rosterVersion > 1 ? failWrite() : undefined,
      ),
    plan: lobbyPlan('game_server'),
  },
  {
    name: 'a private match offers its seats to the queue',
    rule: 'a stranger was seated in a private match',
    plant: () =>
      onWrite<Match>('matches', ({ value, send }) =>
        value.lobby ? send({ ...value, lobby: { ...value.lobby, admitsStrangers: true } }) : undefined,
      ),
    plan: lobbyPlan('shared_state'),
  },
  {
    name: 'a rejection at the start includes the opponents',
    rule: 'a valid ticket was rejected',
    plant: () =>
      onWrite<Match>('matches', ({ value, send }) => {
        if (value.status !== 'void' || !value.rejection) return undefined
        const userIds = value.members.map(({ userId }) => userId)
        return send({ ...value, rejection: { ...value.rejection, userIds } })
      }),
    plan: lobbyPlan('rules'),
  },
  {
    name: 'a retried move is applied again',
    rule: 'an update was applied twice',
    plant: () =>
      onRequest(/^POST .*\/moves$/, (request, http) =>
        http.handle(withFields(request, { update_id: undefined })),
      ),
    plan: lobbyPlan('rules'),
  },
  {
    name: 'a move is acknowledged although its outcome is unknown',
    rule: 'an acknowledged update was lost',
    plant: () =>
      onRequest(/^POST .*\/moves$/, async (request, http) => {
        const response = await http.handle(request)
        return response.status === 503 ? { ...response, status: 204, body: '' } : response
      }),
    plan: lobbyPlan('rules'),
  },
  {
    name: 'a move on the socket does not record its update ID',
    rule: 'an update was applied twice',
    plant: () => ({
      // The sockets already have this object, so a copy of it would have no effect.
      app(deps) {
        const handleMessage = deps.moves.handleMessage.bind(deps.moves)
        deps.moves.handleMessage = (move) =>
          handleMessage({ ...move, text: JSON.stringify({ ...JSON.parse(move.text), update_id: undefined }) })
        return deps
      },
    }),
    plan: lobbyPlan('rules'),
  },
  {
    name: 'move_applied never includes the match',
    rule: "a move's response overtook its state",
    plant: () =>
      onServerMessage((text) => {
        const message = JSON.parse(text)
        return message.type === 'move_applied' ? JSON.stringify({ ...message, match: undefined }) : text
      }),
    plan: lobbyPlan('rules'),
  },
  {
    name: 'every change of a running match is sent as a state message',
    rule: 'a state message hid another change',
    plant: () =>
      onServerMessage((text) => {
        const { type, match } = JSON.parse(text)
        if (type !== 'match' || match.status !== 'running') return text
        const { match_id, version, state_version, state } = match
        return JSON.stringify({ type: 'state', match_id, version, state_version, state })
      }),
    plan: lobbyPlan('rules'),
  },
  {
    name: 'the moves of a batch draw the same random numbers',
    rule: 'a batch differs from its moves applied one at a time',
    plant: reuseRolls,
    plan: lobbyPlan('rules'),
  },
  {
    name: 'a match forgets that it has rules when it ends',
    rule: "a player received another player's secret",
    plant: () =>
      onWrite<Match>('matches', ({ value, send }) =>
        value.status === 'ended' ? send({ ...value, hasRules: false }) : undefined,
      ),
    plan: lobbyPlan('rules'),
  },
]

/** Bugs in lobbies, backfill and rules. */
export const LOBBY_BUGS = BUGS.map(matchBug)
