import type { Match } from '#src/backend/matches/match.ts'
import type { QUEUE_MODES } from '#src/backend/matchmaking/queue.ts'
import type { ClientSocket } from '#src/platform/http/sockets.ts'
import type { FleetPlan } from '../fleet/fleet-plan.ts'
import type { Sabotage } from '../fleet/fleet-server.ts'
import type { GameState } from '../fleet/matches/sim-rules.ts'
import { withSockets } from './live-bugs.ts'
import { matchBug, MATCHES, onRequest, onWrite, RACES, withFields } from './match-bugs.ts'
import { type PlantedBug, withMethods } from './planted-bug.ts'

function lobbyPlan(openSeats: (typeof QUEUE_MODES)[number]): Partial<FleetPlan> {
  return { ...RACES, matches: { ...MATCHES, openSeats } }
}

/** Gives every event of a write the random number of the first, as if the seed advanced only once per write. */
function reuseRolls(): Sabotage {
  return {
    matches(store) {
      const stateVersions = new Map<string, number>()
      return withMethods(store, {
        async read(table, key, ...args) {
          const row = await store.read(table, key, ...args)
          if (row && table === 'matches')
            stateVersions.set(`${key} ${row.version}`, JSON.parse(row.data).stateVersion)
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

/** Replaces each message that a server sends on a socket. Return undefined to drop it. */
function onServerMessage(rewrite: (text: string) => string | undefined): Sabotage {
  const wrap = (socket: ClientSocket) =>
    withMethods(socket, {
      send(text) {
        const rewritten = rewrite(text)
        if (rewritten !== undefined) socket.send(rewritten)
      },
    })
  return { http: (http) => withSockets(http, wrap) }
}

const BUGS: readonly PlantedBug[] = [
  {
    name: 'a public match is stored as a private one',
    rule: 'a stranger was seated in a private match',
    plant: () =>
      onWrite<Match>('matches', ({ value, send }) => {
        const lobby = value.lobby ?? {
          code: 'PUBLIC',
          expiresAtMs: value.expiresAtMs,
          admitsStrangers: false,
        }
        return send({ ...value, lobby })
      }),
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
    name: "a move's state is not sent on the socket",
    rule: "a move's response overtook its state",
    plant: () =>
      onServerMessage((text) => {
        const message = JSON.parse(text)
        return message.type === 'state'
          ? undefined
          : JSON.stringify(message.type === 'move_applied' ? { ...message, match: undefined } : message)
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
    runsInCi: true,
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
