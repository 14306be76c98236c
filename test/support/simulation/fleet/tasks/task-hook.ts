import type { OnTask } from '#src/backend/matches/tasks/on-task.ts'
import { TASK_TIMEOUT_MS } from '#src/backend/matches/tasks/task.ts'
import { MAX_TASK_BYTES } from '#src/backend/matches/tasks/task.ts'
import { between } from '#src/base/rng.ts'
import type { Runtime } from '#src/base/runtime-port.ts'
import { pick } from '../fleet-plan.ts'
import type { FleetWorld } from '../fleet-world.ts'
import type { Answer } from './task-rules.ts'

const FAULT_SHARE = 0.3
const LONGEST_CALL_MS = 2_000

export const HOOK_FAULTS: Readonly<Record<string, (answer: Answer, runtime: Runtime) => unknown>> = {
  'hook is slow': (answer, runtime) => runtime.sleep(TASK_TIMEOUT_MS / 3).then(() => answer),
  'hook returns too late': (answer, runtime) => runtime.sleep(TASK_TIMEOUT_MS).then(() => answer),
  'hook hangs': () => new Promise(() => {}),
  'hook throws': () => Promise.reject(new Error('a simulated failure')),
  'hook returns nothing': () => undefined,
  'hook returns too much': () => '.'.repeat(MAX_TASK_BYTES),
  'hook returns an illegal answer': () => 'illegal',
  'hook makes the rules throw': () => 'poison',
}

/** What the servers log about these faults. Any other error still fails the run. */
export const HOOK_ERRORS =
  /a simulated failure|a task failed.*("outcome":"(timeout|rejected)"|the answer is (not a JSON|\d+ bytes))/

/**
 * The hook ignores its signal, as a careless one would, so answers also arrive for tasks that are no longer pending.
 */
export function createHook(world: FleetWorld, runtime: Runtime, isFaulty: () => boolean): OnTask {
  const random = runtime.random('hook')

  return async ({ id, task }) => {
    await runtime.sleep(between(random, 0, LONGEST_CALL_MS))
    if (!isFaulty() || random.next() >= FAULT_SHARE) return { id, task }

    const [name, misbehave] = pick(random, Object.entries(HOOK_FAULTS))
    world.fault(name, id)
    return misbehave({ id, task }, runtime)
  }
}
