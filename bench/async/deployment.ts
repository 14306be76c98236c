import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../../test/support/eventually.ts'
import { startStudioServer, WEBHOOK_ENV } from '../../test/support/studio-server.ts'
import { QUEUES, startProxiedCluster } from '../../test/support/load/deployment.ts'
import { PLAYER_KEY } from '../load/timed-play/arena.ts'
import { GAME_SETTINGS } from '../play/players.ts'

export const ASYNC_QUEUE = 'daily'
/** Covers the first sweep of each shard, which reads a day of reminders. */
const FIRST_SWEEP_MS = 8_000

interface Webhook {
  readonly type: string
  readonly data: { readonly match_id: string }
}

export type Deployment = Awaited<ReturnType<typeof startDeployment>>

/**
 * Starts two servers on Cassandra, behind a proxy that counts statements. Both have players, and they share the sweeps.
 */
export async function startDeployment(directory: string) {
  await using stack = new AsyncDisposableStack()
  const notifiedMatchIds = new Set<string>()
  const receiver = stack.use(
    await startStudioServer(({ type, data }: Webhook, response) => {
      if (type === 'match.turn') notifiedMatchIds.add(data.match_id)
      response.end()
    }),
  )
  const { keyspace, proxy, cluster } = stack.use(
    await startProxiedCluster(directory, { PLAYER_KEY, ...WEBHOOK_ENV }),
  )

  const rules = join(import.meta.dirname, 'rules.ts')
  const MATCH_QUEUES = {
    ...GAME_SETTINGS.MATCH_QUEUES,
    [ASYNC_QUEUE]: { ...QUEUES.duel, async: true, rules, webhook: receiver.url },
  }
  const addServer = (INSTANCE_ID: string) =>
    cluster.addServer({ ...GAME_SETTINGS, MATCH_QUEUES, INSTANCE_ID })
  let servers = [await addServer('first'), await addServer('second')] as const
  const urls = [servers[0].url, servers[1].url] as const
  const operatorToken = await cluster.operatorToken()

  const readMatchers = async (url: string) => {
    const headers = { authorization: `Bearer ${operatorToken}` }
    const text = await (await fetch(`${url}/api/queues`, { headers })).text()
    return text.match(/"matcher":\{[^}]*\}/g)?.join()
  }
  await eventually('both servers have selected the same matchers', async () => {
    const [first, second] = await Promise.all(urls.map(readMatchers))
    return first !== undefined && first === second
  })
  await sleep(FIRST_SWEEP_MS)

  return Object.assign(stack.move(), {
    keyspace,
    proxy,
    urls,
    operatorToken,
    /** The matches for which a `match.turn` webhook has arrived. */
    notifiedMatchIds,
    async killServers(): Promise<void> {
      await Promise.all(servers.map((server) => server.kill()))
    },
    async restartServers(): Promise<void> {
      servers = await Promise.all([cluster.addServer(servers[0].env), cluster.addServer(servers[1].env)])
    },
  })
}
