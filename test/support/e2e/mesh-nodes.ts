import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { controlCommand } from '#src/cli/mesh/control-command.ts'
import { MeshClient } from '#src/cli/mesh/node-client.ts'
import { openLayer } from '#src/cli/mesh/open-layer.ts'
import { readCommandLine } from '#src/cli/flags.ts'
import { callCli, type CliResult } from '../cli.ts'
import { eventually } from '../eventually.ts'
import { type Running, runGamemesh } from './gamemesh-process.ts'

const RESPONSE_TIMEOUT_MS = 10_000
/** Nodes gossip often, but wait seconds for a probe, so that a busy machine does not make them suspect each other. */
const PATIENT_TIMING = ['--preset=wan', '--gossip-interval=200']

export interface Member {
  readonly name: string
  readonly address: string
  readonly state: string
  readonly generation: number
  readonly rtt_ms: number | null
}

export interface MeshNode extends Running {
  readonly name: string
  readonly address: string
  /** Runs a CLI command against this node. Uses the node's credentials unless the arguments specify others. */
  readonly cli: (...args: readonly string[]) => Promise<CliResult>
  readonly members: () => Promise<readonly Member[]>
  /** Waits until the key has this value on this node. */
  readonly has: (key: string, value: string | number | boolean) => Promise<void>
  /** Waits until this node sees the member in the given state. */
  readonly waitForMember: (member: string, state: string) => Promise<Member>
  /** Waits until this node prints the given line. */
  readonly waitForLine: (line: string) => Promise<void>
}

/** Manages the node processes for one test file. `stopAll` stops them. */
export class MeshNodes {
  readonly folder = mkdtempSync(join(tmpdir(), 'gamemesh-mesh-'))
  readonly #running: Running[] = []
  readonly #timing: readonly string[]

  /** `timing` has flags for the nodes that `seed` and `node` start. */
  constructor(timing = PATIENT_TIMING) {
    this.#timing = timing
  }

  run(args: readonly string[]): Running {
    const running = runGamemesh(args, { folder: this.folder })
    this.#running.push(running)
    return running
  }

  /** Starts a node with exactly these arguments. Resolves once the node is listening. */
  async start(name: string, address: string, args: readonly string[]): Promise<MeshNode> {
    const running = this.run(args)
    const cli = (...commandArgs: readonly string[]) => {
      const credentials = commandArgs.some(isCredential) ? [] : args.filter(isCredential)
      return callCli([...commandArgs, `--addr=${address}`, ...credentials], { folder: this.folder })
    }
    const read = createReader(address, args.filter(isCredential))
    const members = async () => ((await read('/members')) as { readonly members: readonly Member[] }).members
    const node: MeshNode = {
      ...running,
      name,
      address,
      cli,
      members,
      waitForMember: (member, state) =>
        eventually(`${name} sees ${member} ${state}`, async () =>
          (await members()).find((row) => row.name === member && row.state === state),
        ),
      has: (key, value) =>
        eventually(`${name} has ${key} = ${value}`, async () => {
          const current = (await read(`/keys/${encodeURIComponent(key)}`)) as { readonly value: unknown }
          return current.value === value
        }).then(() => {}),
      waitForLine: (line) =>
        eventually(`${name} says ${line}`, () => running.written().stdout.split('\n').includes(line)).then(
          () => {},
        ),
    }
    await eventually(`${name} listens`, () =>
      running.written().stderr.includes(`${name} is listening at ${address}`),
    )
    return node
  }

  seed(name: string, port: number, ...more: readonly string[]): Promise<MeshNode> {
    const address = `localhost:${port}`
    const args = ['node', '-mode=seed', `-name=${name}`, `-nodeAddr=${address}`]
    return this.start(name, address, [...args, ...this.#timing, ...more])
  }

  node(name: string, port: number, routes: string, ...more: readonly string[]): Promise<MeshNode> {
    const address = `localhost:${port}`
    const args = ['node', '-mode=node', `-name=${name}`, `-nodeAddr=${address}`, `-routes=${routes}`]
    return this.start(name, address, [...args, ...this.#timing, ...more])
  }

  async stopAll(): Promise<void> {
    for (const running of this.#running) {
      running.signal('SIGCONT')
      running.signal('SIGKILL')
    }
    await Promise.all(this.#running.map(({ finished }) => finished))
    this.#running.length = 0
  }

  remove(): void {
    rmSync(this.folder, { recursive: true })
  }
}

function isCredential(arg: string): boolean {
  return /^--(secret-file|tls-)/.test(arg)
}

/** Queries a node's HTTP API. */
function createReader(address: string, credentials: readonly string[]): (path: string) => Promise<unknown> {
  const { flags } = readCommandLine(controlCommand('members'), credentials)
  return async (path) => {
    const { layer } = await openLayer(flags)
    return new MeshClient(address, layer, RESPONSE_TIMEOUT_MS).call({ method: 'GET', path })
  }
}
