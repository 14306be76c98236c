import { SERVER_V8_FLAGS } from '#src/cli/v8-flags.ts'
import { ProcessCluster } from '../cluster.ts'
import { eventually } from '../eventually.ts'
import { DUEL_QUEUES } from '../queues.ts'
import type { Env, ServerProcess } from '../server-process.ts'
import { WaitingPlayer } from '../waiting-player.ts'
import { USAGE_FLAGS } from './server-usage.ts'

const CONNECTIONS = 64

/** Server processes with production settings, and the players who are connected to them. */
export class Cluster extends ProcessCluster {
  #players: WaitingPlayer[] = []

  constructor(directory: string, store: Env) {
    super(
      { NODE_ENV: 'production', MATCH_QUEUES: DUEL_QUEUES, ...store },
      { parentFolder: directory, nodeFlags: [...USAGE_FLAGS, ...SERVER_V8_FLAGS] },
    )
  }

  /** Starts the main server, which runs the matcher, and a regional server for `eu`. */
  async addMainAndRegion(): Promise<{ main: ServerProcess; eu: ServerProcess }> {
    const main = await this.addServer()
    const eu = await this.addRegion(main, 'eu')
    await eventually('eu has selected main as the matcher', async () =>
      /"matcher":\{[^}]*"region":"main"/.test(await (await fetch(`${eu.url}/api/queues`)).text()),
    )
    return { main, eu }
  }

  /** Disconnects the previous players, so that their polls do not affect the next measurement. */
  async replacePlayers(count: number, { url }: ServerProcess): Promise<WaitingPlayer[]> {
    this.#disconnectPlayers()
    await inParallel(Array.from({ length: count }), async () => {
      this.#players.push(await WaitingPlayer.connect([url]))
    })
    return this.#players
  }

  override close(): Promise<void> {
    this.#disconnectPlayers()
    return super.close()
  }

  #disconnectPlayers(): void {
    for (const player of this.#players) player[Symbol.dispose]()
    this.#players = []
  }
}

export async function inParallel<T>(
  items: readonly T[],
  work: (item: T) => Promise<unknown>,
  concurrency = CONNECTIONS,
): Promise<void> {
  const remaining = items.values()
  const runWorker = async () => {
    for (const item of remaining) await work(item)
  }
  await Promise.all(Array.from({ length: concurrency }, runWorker))
}

/** Adds up the series whose name and labels match the pattern. */
export async function sumMetric(
  { url }: Pick<ServerProcess, 'url'>,
  pattern: RegExp,
  token?: string,
): Promise<number> {
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` }
  const lines = (await (await fetch(`${url}/metrics`, { headers })).text()).split('\n')
  return lines
    .filter((line) => !line.startsWith('#') && pattern.test(line))
    .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0)
}
