import { isRunningWithRules, type Match, type PendingTask } from '#src/backend/matches/match.ts'
import { HEALTHY_DATABASE } from '../fleet/database/faults.ts'
import type { FleetPlan } from '../fleet/fleet-plan.ts'
import type { Sabotage } from '../fleet/fleet-server.ts'
import { taskPlan } from '../fleet/tasks/task-fleet.ts'
import type { TaskEvent } from '../fleet/tasks/task-rules.ts'
import { matchBug, onWrite } from './match-bugs.ts'
import { type PlantedBug, withMethods } from './planted-bug.ts'

/** After an unknown outcome, a server reads the row that a bug has changed. */
const PLAN: Partial<FleetPlan> = {
  ...taskPlan('one server remains'),
  worldFaults: [],
  crashes: [],
  loss: undefined,
  database: { ...HEALTHY_DATABASE, decisions: { 'timed out but applied': 0.3 } },
}

interface TaskWrite {
  readonly task: PendingTask | undefined
  readonly previous: PendingTask
  readonly isAnswer: boolean
}

/** Changes the task in each write to a match that has a pending one. */
function writeTaskAs(change: (write: TaskWrite) => PendingTask | undefined): Sabotage {
  const written = new Map<string, PendingTask | undefined>()

  return onWrite<Match>('matches', ({ value, send }) => {
    if (!isRunningWithRules(value)) return undefined

    const events: readonly TaskEvent[] = JSON.parse(value.stateJson)
    const isAnswer = events.at(-1)?.answered !== undefined
    const previous = written.get(value.matchId)
    const task = previous ? change({ task: value.task, previous, isAnswer }) : value.task
    written.set(value.matchId, task)
    return send({ ...value, task })
  })
}

function dropReminders(topic: string): Sabotage {
  return {
    matches: (store) =>
      withMethods(store, {
        async putEntry(table, partition, ...args) {
          if (!partition.includes(topic)) await store.putEntry(table, partition, ...args)
        },
      }),
  }
}

const BUGS: readonly PlantedBug[] = [
  {
    name: "an answer's write does not clear the task",
    rule: 'a task was answered twice',
    runsInCi: true,
    plant: () => writeTaskAs(({ task, previous, isAnswer }) => (isAnswer ? (task ?? previous) : task)),
  },
  {
    name: 'a task inherits the ID of the task that it replaces',
    rule: 'an answer was applied to another task',
    plant: () =>
      writeTaskAs(({ task, previous, isAnswer }) =>
        task && !isAnswer ? { ...task, id: previous.id } : task,
      ),
  },
  {
    name: 'a canceled task stays in the row',
    rule: 'an answer was applied to another task',
    plant: () => writeTaskAs(({ task, previous, isAnswer }) => (isAnswer ? task : (task ?? previous))),
  },
  {
    name: "a live match's task has no reminder",
    rule: 'a pending task was never answered',
    plant: () => dropReminders('timers'),
  },
  {
    name: "an asynchronous match's task has no reminder",
    rule: 'a pending task was never answered',
    runsInCi: true,
    plant: () => dropReminders('deadlines'),
  },
]

export const TASK_BUGS = BUGS.map((bug) => matchBug({ ...bug, plan: PLAN }))
