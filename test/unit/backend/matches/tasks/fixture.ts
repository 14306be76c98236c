import type { OnTask, TaskRequest } from '#src/backend/index.ts'
import { createMetrics } from '#src/backend/telemetry/metrics.ts'
import type { Queue } from '#src/backend/matchmaking/queue.ts'
import { StoreUnavailableError } from '#src/backend/storage/errors.ts'
import { createCluster } from '#support/backend/match-cluster.ts'
import { directRules } from '#support/direct-rules.ts'
import * as rules from '#support/tasks/rules.ts'

export interface Call extends TaskRequest {
  readonly server: string
  readonly atMs: number
  readonly answer: (plan?: rules.Plan) => Promise<void>
}

interface Options {
  readonly queue?: Partial<Queue>
  readonly otherQueues?: readonly Partial<Queue>[]
  /** By default, the hook waits until the test answers its call. */
  readonly onTask?: OnTask
  readonly serversWithHook?: readonly string[]
}

const unavailable = () => Promise.reject(new StoreUnavailableError('the store is down'))

/** Requests go to the regional server, and the main server runs the matcher and the sweeps. */
export async function taskCluster({
  queue,
  otherQueues = [],
  onTask,
  serversWithHook = ['main', 'regional'],
}: Options = {}) {
  const calls: Call[] = []
  const hookOf =
    (server: string): OnTask =>
    (request) => {
      const { promise, resolve } = Promise.withResolvers()
      const answer = (plan = {}) => {
        resolve(plan)
        return advance(1)
      }
      calls.push({ ...request, server, atMs: runtime.monotonicNowMs(), answer })
      return onTask ? onTask(request) : promise
    }
  const hooks = Object.fromEntries(serversWithHook.map((server) => [server, hookOf(server)]))
  const outcomes: string[] = []
  const stuckQueues: string[] = []
  const metrics = () => ({
    ...createMetrics('main').matches,
    taskFinished: (_queue: string, outcome: string) => void outcomes.push(outcome),
    taskStuck: (name: string) => void stuckQueues.push(name),
  })
  const queues = [queue, ...otherQueues].map((fields) => ({
    rules: directRules(rules),
    minPlayers: 1,
    ...fields,
  }))
  const cluster = createCluster(queues, { main: metrics(), regional: metrics() }, hooks)
  const { memory, faults, runtime, context, advance } = cluster
  await advance(6_000)

  async function startAlone(userId = 'ann', { name = 'duel', isAsync } = queue ?? {}) {
    const { ticket } = await cluster.put(userId, undefined, {
      lobby: 'new',
      queue: name,
      ...(isAsync && { isAsync: true }),
    })
    const match = cluster.matchOf(ticket.matchId ?? '')
    await match.start(userId)

    return {
      ...match,
      async move(plan: rules.Plan, server = cluster.regional): Promise<void> {
        const move = { userId, moveJson: JSON.stringify(plan), stateVersion: 0 }
        await Promise.all([server.appDeps.matches.move(match.matchId, move, context()), advance(1)])
      },
      /** Bypasses the servers, whose reads would take over an overdue task. */
      async state(): Promise<rules.State> {
        const row = await memory.read('matches', match.matchId, 'serial', context().deadline)
        return JSON.parse(JSON.parse(row?.data ?? '').stateJson)
      },
    }
  }

  async function failStoreFor(ms: number, during: () => unknown): Promise<void> {
    Object.assign(faults.store, { read: unavailable, compareAndSet: unavailable, check: unavailable })
    await during()
    await advance(ms)
    Object.assign(faults.store, memory)
  }

  return { ...cluster, calls, outcomes, stuckQueues, startAlone, failStoreFor }
}

/** Ann plays alone, and is connected to the regional server. */
export async function connectedMatch(options?: Options) {
  const cluster = await taskCluster(options)
  const socket = cluster.connect('ann')
  const match = await cluster.startAlone()
  await cluster.advance(3_000)
  return { ...cluster, socket, match }
}

/** Ann plays alone, and no server follows her match. */
export async function unattendedMatch(options?: Options) {
  const cluster = await taskCluster(options)
  const match = await cluster.startAlone()
  await cluster.advance(30_000)
  return { ...cluster, match }
}
