import type { DowntimeRow } from '#src/backend/matches/async/downtime.ts'
import type { Match } from '#src/backend/matches/match.ts'
import type { MatchStore } from '#src/backend/matches/ports.ts'
import type { Ticket } from '#src/backend/matchmaking/ticket.ts'
import { OutcomeUnknownError } from '#src/backend/storage/errors.ts'
import { asyncPlan } from '../fleet/async/async-fleet.ts'
import { HEALTHY_DATABASE } from '../fleet/database/faults.ts'
import type { FleetPlan } from '../fleet/fleet-plan.ts'
import type { Sabotage } from '../fleet/fleet-server.ts'
import { matchBug, onWrite } from './match-bugs.ts'
import { type PlantedBug, withMethods } from './planted-bug.ts'

const HOUR_MS = 3_600_000

/** Without outages, a few days have many matches. */
const PLAN: Partial<FleetPlan> = {
  ...asyncPlan({ days: 3, endsWithAbsence: false }),
  consistency: 'LOCAL_QUORUM',
  worldFaults: [],
  database: {
    ...HEALTHY_DATABASE,
    decisions: { 'timed out but applied': 0.1 },
    writes: { 'fails, not written': 0.2 },
    lag: { localMs: 2_000, remoteMs: 6_000 },
  },
}

function onStore(createMethods: (store: MatchStore) => Partial<MatchStore>): Sabotage {
  return { matches: (store) => withMethods(store, createMethods(store)) }
}

const BUGS: readonly PlantedBug[] = [
  {
    name: 'a ticket keeps only the last of its open matches',
    rule: "an open seat is missing from its player's list",
    runsInCi: true,
    plant: () =>
      onWrite<Ticket>('tickets', ({ value, send }) => {
        const { history } = value
        return (
          history &&
          send({ ...value, history: { ...history, openMatchIds: history.openMatchIds?.slice(0, 1) ?? [] } })
        )
      }),
  },
  {
    name: 'a seat with an unknown outcome is added again',
    rule: 'a player has two open seats in one match',
    plant: () =>
      onStore((store) => ({
        compareAndSet: (table, key, expected, row, deadline) =>
          store.compareAndSet(table, key, expected, row, deadline).catch((error: unknown) => {
            if (table !== 'matches' || !(error instanceof OutcomeUnknownError)) throw error
            const match: Match = JSON.parse(row.data)
            if (match.status !== 'lobby') throw error

            const data = JSON.stringify({ ...match, members: [...match.members, ...match.members.slice(-1)] })
            return store.compareAndSet(
              table,
              key,
              row.version,
              { ...row, version: row.version + 1, data },
              deadline,
            )
          }),
      })),
  },
  {
    name: "only a ticket's first write has the long TTL",
    rule: 'a write of a row expires before an earlier one',
    runsInCi: true,
    plan: { ...PLAN, ...asyncPlan({ days: 1, endsWithAbsence: false }) },
    plant: () =>
      onStore((store) => ({
        compareAndSet(table, key, expected, row, deadline) {
          const ttlMs = table === 'tickets' && expected !== undefined ? undefined : row.ttlMs
          return store.compareAndSet(table, key, expected, { ...row, ttlMs }, deadline)
        },
      })),
  },
  {
    name: "a deadline's reminder expires before it is due",
    rule: 'a timer did not fire after the faults ended',
    plant: () =>
      onStore((store) => ({
        putEntry(table, partition, entry, deadline) {
          const ttlMs = partition.includes('deadlines') ? HOUR_MS : entry.ttlMs
          return store.putEntry(table, partition, { ...entry, ttlMs }, deadline)
        },
      })),
  },
  {
    name: 'a failed turn notification counts as delivered',
    rule: 'an open turn was never notified',
    plant: () => ({
      webhooks: (webhooks) => ({
        send: (url, id, body, deadline) =>
          webhooks.send(url, id, body, deadline).catch((error: unknown) => {
            if (JSON.parse(body).type !== 'match.turn') throw error
          }),
      }),
    }),
  },
  {
    name: "the cluster's downtime is not stored",
    rule: 'an outage cost a turn',
    plant: () =>
      onWrite<DowntimeRow>('match_values', ({ value, send }) =>
        value.downMs ? send({ ...value, downMs: 0 }) : undefined,
      ),
  },
]

export const ASYNC_BUGS = BUGS.map((bug) => matchBug({ plan: PLAN, ...bug }))
