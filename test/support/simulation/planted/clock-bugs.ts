import { isRunningWithRules, type Match } from '#src/backend/matches/match.ts'
import { deadlinePlan } from '../fleet/turns/deadline-fleet.ts'
import { turnsPlan } from '../fleet/turns/turn-fleet.ts'
import { matchBug, onWrite } from './match-bugs.ts'
import { type PlantedBug, withMethods } from './planted-bug.ts'

const BUGS: readonly PlantedBug[] = [
  {
    name: 'an outage is credited again on every event',
    rule: 'match time decreased',
    plan: turnsPlan('store stall'),
    plant: () =>
      onWrite<Match>('matches', ({ value, send }) =>
        isRunningWithRules(value)
          ? send({ ...value, clock: { ...value.clock, settledAtMs: value.startedAtMs } })
          : undefined,
      ),
  },
  {
    name: 'the probe fails on a healthy store',
    rule: 'match time drifted without a fault',
    runsInCi: true,
    plan: turnsPlan(),
    plant: () => ({
      matches: (store) => withMethods(store, { check: () => Promise.reject(new Error('shed')) }),
    }),
  },
  {
    name: 'the probe does not reach the store',
    rule: 'an outage cost a turn',
    plan: turnsPlan('store outage'),
    plant: () => ({ matches: (store) => withMethods(store, { check: async () => {} }) }),
  },
  {
    name: "a move's time starts after the load shedder",
    rule: 'a timer overtook a move that its server had read in time',
    runsInCi: true,
    plan: deadlinePlan('request backlog'),
    plant: () => ({
      // The sockets already have this service, so a copy of it would affect only HTTP.
      app(deps) {
        const move = deps.matches.move.bind(deps.matches)
        deps.matches.move = async (matchId, request, context, options) => {
          await options?.admit?.()
          return move(matchId, request, context)
        }
        return deps
      },
    }),
  },
]

export const CLOCK_BUGS = BUGS.map(matchBug)
