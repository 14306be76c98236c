import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { connect } from '#src/client/index.ts'
import { ProcessCluster } from '../cluster.ts'
import { eventually } from '../eventually.ts'
import type { Env, ServerProcess } from '../server-process.ts'
import { startStudioServer } from '../studio-server.ts'
import type * as rules from './rules.ts'

const LIVE = { teams: 2, team_size: 1, min_players: 1, rules: join(import.meta.dirname, 'rules.ts') }
const MATCH_QUEUES = { live: LIVE, daily: { ...LIVE, async: true } }

/** A call of the hook that waits for its answer. */
export interface HookCall {
  readonly id: string
  readonly server: ServerProcess
  answer(answer?: rules.Plan | 'block'): void
}

export type TaskDeployment = Awaited<ReturnType<typeof startTaskDeployment>>

/** Starts one process of `server.ts` for each of the store settings, and the service that their hooks call. */
export async function startTaskDeployment(stores: readonly Env[]) {
  await using stack = new AsyncDisposableStack()
  const servers: ServerProcess[] = []
  const calls: HookCall[] = []
  const service = stack.use(
    await startStudioServer(({ id, port }: { id: string; port: number }, response) => {
      const server = servers.find((one) => one.port === port) as ServerProcess
      calls.push({ id, server, answer: (answer = {}) => response.end(JSON.stringify(answer)) })
    }),
  )

  const script = join(import.meta.dirname, 'server.ts')
  const cluster = stack.use(new ProcessCluster({ MATCH_QUEUES, TASK_SERVICE: service.url }, { script }))
  for (const store of stores)
    servers.push(await cluster.addServer({ ...store, INSTANCE_ID: `server-${servers.length}` }))
  const players = stack.use(new DisposableStack())

  async function startAlone(queue: keyof typeof MATCH_QUEUES) {
    const client = await connect(servers.map(({ url }) => url))
    const session = await client.start<typeof rules>(randomUUID())
    players.defer(() => session.disconnect())

    const match = await session.createLobby(queue)
    await match.start()
    return { session, match }
  }

  const waitForCall = (index: number) => eventually(`the hook has ${index + 1} calls`, () => calls[index])
  return Object.assign(stack.move(), { servers, calls, startAlone, waitForCall })
}
