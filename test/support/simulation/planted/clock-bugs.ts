import { OverloadedError } from '#src/base/errors.ts'
import { isRunningWithRules, type Match } from '#src/backend/matches/match.ts'
import { classroomPlan, deadlinePlan } from '../fleet/turns/deadline-fleet.ts'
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
  {
    name: 'a move that has waited for long is rejected',
    rule: "a member's only move was rejected for load",
    runsInCi: true,
    plan: classroomPlan(),
    plant: () => ({
      app(deps) {
        const move = deps.matches.move.bind(deps.matches)
        const rejectLater = async () => {
          await deps.runtime.sleep(1_500)
          throw new OverloadedError('the move has waited for too long')
        }
        deps.matches.move = (...args) => Promise.race([move(...args), rejectLater()])
        return deps
      },
    }),
  },
  {
    name: 'every write stops the clock for a second',
    rule: 'a match was paused for longer than its move waited',
    plan: deadlinePlan('slow store'),
    plant: () =>
      onWrite<Match>('matches', ({ value, send }) => {
        if (!isRunningWithRules(value)) return undefined
        const { settledAtMs, pausedMs } = value.clock
        return send({
          ...value,
          clock: { ...value.clock, settledAtMs: settledAtMs + 1_000, pausedMs: pausedMs + 1_000 },
        })
      }),
  },
]

export const CLOCK_BUGS = BUGS.map(matchBug)
