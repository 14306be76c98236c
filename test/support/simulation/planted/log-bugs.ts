import type { LogEntry, Match } from '#src/backend/matches/match.ts'
import { HEALTHY_DATABASE } from '../fleet/database/faults.ts'
import { LOG_PLAN } from '../fleet/log/log-fleet.ts'
import { matchBug, onWrite } from './match-bugs.ts'
import { type PlantedBug, withMethods } from './planted-bug.ts'

/** Without outages, the log grows quickly. Slow statements make the servers' writes conflict. */
const PLAN = {
  ...LOG_PLAN,
  worldFaults: [],
  database: { ...HEALTHY_DATABASE, siteLatencyMs: 60, writes: { 'fails, not written': 0.1 } },
}

const writeTailAs = (change: (tail: readonly LogEntry[]) => LogEntry[]) =>
  onWrite<Match>(
    'matches',
    ({ value, send }) => value.log && send({ ...value, log: { ...value.log, tail: change(value.log.tail) } }),
  )

const BUGS: readonly PlantedBug[] = [
  {
    name: 'the row does not store the recipients of a log entry',
    rule: 'a log entry was leaked',
    runsInCi: true,
    plant: () => writeTailAs((tail) => tail.map((entry) => ({ ...entry, to: undefined }))),
  },
  {
    name: 'a player who has left can read the rest of the log',
    rule: 'a log entry was leaked',
    plant: () =>
      onWrite<Match>('matches', ({ value, send }) => {
        const { stateVersion } = value
        const members = value.members.map((member) =>
          member.departure ? { ...member, departure: { ...member.departure, stateVersion } } : member,
        )
        return send({ ...value, members })
      }),
  },
  {
    name: 'a failed write of a log chunk is ignored',
    rule: 'a log entry is missing',
    plant: () => ({
      matches: (store) =>
        withMethods(store, {
          putEntry: (table, ...args) =>
            store.putEntry(table, ...args).catch((error: unknown) => {
              if (table !== 'match_log') throw error
            }),
        }),
    }),
  },
  {
    name: 'the row stores its last log entry twice',
    rule: 'a log entry was repeated',
    plant: () => writeTailAs((tail) => [...tail, ...tail.slice(-1)]),
  },
  {
    name: "the log's chunks are read in descending order",
    rule: 'a log entry is out of order',
    plant: () => ({
      matches: (store) =>
        withMethods(store, {
          async listEntries(table, ...args) {
            const entries = await store.listEntries(table, ...args)
            return table === 'match_log' ? entries.toReversed() : entries
          },
        }),
    }),
  },
  {
    name: 'a write that conflicted sends its log entries',
    rule: 'a log entry was never committed',
    plant: () => onWrite<Match>('matches', ({ value, send }) => value.log && send().then(() => true)),
  },
]

export const LOG_BUGS = BUGS.map((bug) => matchBug({ ...bug, plan: PLAN }))
