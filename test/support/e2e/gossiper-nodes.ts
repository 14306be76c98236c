import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Lifecycle } from '#src/base/lifecycle.ts'
import { readCommandLine } from '#src/cli/flags.ts'
import { GOSSIPER } from '#src/cli/gossiper.ts'
import { gossiperConfig } from '#src/gossiper/config.ts'
import { openGossiper } from '#src/gossiper/context.ts'
import { systemRuntime } from '#src/platform/system-runtime.ts'
import { eventually } from '../eventually.ts'
import { type Running, runGamemesh } from './gamemesh-process.ts'
import { freePorts } from '../ports.ts'
import { recordingLogger } from '../recording-logger.ts'

export type Players = Readonly<Record<string, { readonly score: number; readonly timestamp: number }>>

/** Manages the gossipers and data directory for one test. */
export class GossiperNodes {
  readonly folder = mkdtempSync(join(tmpdir(), 'gossiper-'))
  readonly #running = new Set<Running>()
  readonly #lifecycles: Lifecycle[] = []

  /** Starts a gossiper in this process, which is far cheaper than `run`. Resolves when it is serving. */
  async open(args: readonly string[]) {
    const config = gossiperConfig(readCommandLine(GOSSIPER, args).flags)
    const tls = config.tls && {
      cert: readFileSync(config.tls.certFile, 'utf8'),
      key: readFileSync(config.tls.keyFile, 'utf8'),
      ...(config.tls.caFile && { ca: readFileSync(config.tls.caFile, 'utf8') }),
    }
    const { log, lines } = recordingLogger()
    const lifecycle = new Lifecycle(log)
    this.#lifecycles.push(lifecycle)
    const fatal: string[] = []
    const onFatal = (reason: string) => fatal.push(reason)
    await openGossiper({
      config,
      ...(tls && { tls }),
      runtime: systemRuntime({ log }),
      log,
      lifecycle,
      onFatal,
    })
    return { lines, fatal }
  }

  /** Opens gossipers that are all peers of each other, and returns their ports. */
  async openCluster(count: number, extra: readonly string[]): Promise<number[]> {
    const cluster = await clusterOf(count, extra)
    for (const { args } of cluster) await this.open(args)
    return cluster.map(({ port }) => port)
  }

  run(args: readonly string[]): Running {
    const running = runGamemesh(['gossiper', ...args], { folder: this.folder })
    this.#running.add(running)
    return running
  }

  async kill(running: Running): Promise<void> {
    this.#running.delete(running)
    running.signal('SIGKILL')
    await running.finished
  }

  async stopAll(): Promise<void> {
    for (const running of this.#running) running.signal('SIGKILL')
    await Promise.all([...this.#running].map(({ finished }) => finished))
    await Promise.all(this.#lifecycles.map((lifecycle) => lifecycle.close()))
    rmSync(this.folder, { recursive: true, force: true })
  }
}

export interface Node {
  readonly port: number
  readonly args: readonly string[]
}

/** Returns the command lines for a cluster in which every node lists all the others as peers. */
export async function clusterOf(count: number, extra: readonly string[] = []): Promise<readonly Node[]> {
  const first = await freePorts(count)
  const ports = Array.from({ length: count }, (_, index) => first + index)
  return ports.map((port, index) => {
    const peers = ports.filter((other) => other !== port).map((other) => `localhost:${other}`)
    const args = [`--id=node${index + 1}`, `--addr=localhost:${port}`, `--peers=${peers.join(',')}`]
    return { port, args: [...args, ...extra] }
  })
}

export const textAt = async (port: number, path: string): Promise<string> =>
  (await fetch(`http://localhost:${port}${path}`)).text()

export const stateOf = (port: number): Promise<string> => textAt(port, '/state')

export function isServing(port: number): Promise<true> {
  return eventually(`a gossiper serves port ${port}`, async () => (await stateOf(port)) !== '')
}

export async function update(port: number, playerId: string, score: number, more = ''): Promise<string> {
  const response = await fetch(`http://localhost:${port}/update?playerId=${playerId}&score=${score}${more}`)
  if (response.status !== 200) throw new Error(`/update: ${response.status} ${await response.text()}`)
  return response.text()
}

/** Resolves with the state once all nodes have the same state and it satisfies `predicate`. */
export function agreed(ports: readonly number[], predicate: (players: Players) => boolean): Promise<string> {
  return eventually('all nodes hold the same', async () => {
    const texts = await Promise.all(ports.map(stateOf))
    const [first = ''] = texts
    return new Set(texts).size === 1 && predicate(JSON.parse(first)) ? first : undefined
  })
}

/** Returns the sum of all series of a metric whose labels contain `label`. */
export async function metric(port: number, name: string, label = ''): Promise<number> {
  const lines = (await textAt(port, '/metrics')).split('\n')
  const values = lines
    .filter((line) => (line.startsWith(`${name}{`) || line.startsWith(`${name} `)) && line.includes(label))
    .map((line) => Number(line.slice(line.lastIndexOf(' ') + 1)))
  return values.reduce((sum, value) => sum + value, 0)
}
