import { randomUUID } from 'node:crypto'
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { SERVER_V8_FLAGS } from '../../src/cli/v8-flags.ts'
import { eventually } from '../../test/support/eventually.ts'
import { freePorts } from '../../test/support/ports.ts'
import { ServerProcess } from '../../test/support/server-process.ts'
import { Pacer } from '../../test/support/load/pacer.ts'
import { Table } from '../play/table.ts'
import { inParallel } from '../../test/support/load/server-cluster.ts'
import { liveHeapBytes, USAGE_FLAGS } from '../../test/support/load/server-usage.ts'
import { busyMicros, type Cores, cpuMicros, diskWrites, onCore, pin } from './linux.ts'
import { PLAYER_KEY, type System } from './systems/system.ts'
import { PING_TICK_MS, Wire } from './wire.ts'

/** Gamemesh's matcher runs at intervals, so many players must wait at once. */
const CONCURRENT_JOINS = 100
const JOIN_TIMEOUT_MS = 60_000
/** Coarser ticks would send the load in bursts, which a server handles more cheaply. */
export const PACER_TICK_MS = 1

export interface Machine {
  /** A temporary directory, in which the peers are installed. */
  readonly directory: string
  readonly cores: Cores
  /** Returns the CPU time of a store that has its own process. */
  readonly storeMicros?: () => number
}

/** What was used during a measurement. */
export interface Usage {
  readonly seconds: number
  readonly serverMicros: number
  readonly bytesSent: number
  /** Includes the write requests of other programs. */
  readonly diskWrites: number
  readonly shares: CoreShares
}

/** Each is a fraction of one core. */
export interface CoreShares {
  readonly server: number
  readonly generator: number
  readonly store: number
  /** Other programs on the server's core or the generator's. */
  readonly others: number
}

/** A system's running server, and its players. */
export class RunningSystem implements AsyncDisposable {
  readonly system: System
  readonly tables: Table[] = []
  readonly #server: ServerProcess
  readonly #machine: Machine
  readonly #wire: Wire

  private constructor(system: System, server: ServerProcess, machine: Machine) {
    this.system = system
    this.#server = server
    this.#machine = machine
    this.#wire = new Wire(server.port)
  }

  static async start(system: System, machine: Machine): Promise<RunningSystem> {
    const folder = mkdtempSync(join(machine.directory, 'server-'))
    const PORT = String(await freePorts(1))
    const server = new ServerProcess({
      name: 'server',
      folder,
      args: [...USAGE_FLAGS, ...SERVER_V8_FLAGS, ...system.args],
      env: { NODE_ENV: 'production', HOST: '127.0.0.1', PORT, PLAYER_KEY, ...system.env?.(folder) },
      under: onCore(machine.cores.server),
    })

    // boardgame.io responds with 404, and Gamemesh with 503 until it is ready.
    await eventually(
      `${system.name} is ready`,
      async () => !server.isRunning || (await fetch(`${server.url}/ready`)).status < 500,
    )
    const running = new RunningSystem(system, server, machine)
    running.#checkAlive()
    return running
  }

  get players(): number {
    return 2 * this.tables.length
  }

  moveToCore(core: number): void {
    pin(this.#pid, core)
  }

  /** Starts matches until the server has this many players. */
  async growTo(players: number, concurrency = CONCURRENT_JOINS): Promise<void> {
    const missing = Array.from({ length: Math.ceil((players - this.players) / 2) })
    await inParallel(missing, async () => this.tables.push(await this.openTable()), concurrency)
  }

  startPings(): Disposable {
    const sockets = this.system.clientsPing ? this.#wire.webSockets : []
    for (const socket of sockets) socket.staggerPing()
    return new Pacer(sockets, PING_TICK_MS, (socket) => socket.pingIfSilent(), PACER_TICK_MS)
  }

  async measureUsage(seconds: number): Promise<Usage> {
    const startMs = performance.now()
    const before = this.#cpuMicros()
    const diskWritesBefore = diskWrites()
    const { bytesReceived } = this.#wire

    await sleep(seconds * 1_000)

    const elapsedMicros = (performance.now() - startMs) * 1_000
    const after = this.#cpuMicros()
    const share = (program: keyof CoreShares) => (after[program] - before[program]) / elapsedMicros
    return {
      seconds: elapsedMicros / 1_000_000,
      serverMicros: after.server - before.server,
      bytesSent: this.#wire.bytesReceived - bytesReceived,
      diskWrites: diskWrites() - diskWritesBefore,
      shares: {
        server: share('server'),
        generator: share('generator'),
        store: share('store'),
        others: Math.max(0, share('others')),
      },
    }
  }

  #cpuMicros(): Record<keyof CoreShares, number> {
    const { cores, storeMicros } = this.#machine
    const [server, generator, store] = [cpuMicros(this.#pid), cpuMicros(process.pid), storeMicros?.() ?? 0]
    const busy = busyMicros(cores.server) + busyMicros(cores.generator)
    return { server, generator, store, others: busy - server - generator - store }
  }

  /** Returns undefined if the server does not run on Node. */
  async heapBytes(): Promise<number | undefined> {
    return this.system.runtime === 'node' ? liveHeapBytes(this.#server) : undefined
  }

  /** Prints the clients' errors since the previous call. */
  printErrors(): void {
    for (const error of this.#wire.takeErrors()) console.error(`Warning: ${this.system.name}: ${error}`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.printErrors()
    await this.#server.kill()
    this.#wire[Symbol.dispose]()
  }

  get #pid(): number {
    this.#checkAlive()
    return Number(this.#server.child.pid)
  }

  #checkAlive(): void {
    if (!this.#server.isRunning) throw new Error(`${this.system.name} exited:\n${this.#server.logTail()}`)
  }

  /** Starts a match, without adding it to `tables`. */
  async openTable(): Promise<Table> {
    // The rules give the first turn to the lower user ID.
    const userIds = [randomUUID(), randomUUID()].sort()
    const timeout = Promise.withResolvers<never>()
    const fail = () => timeout.reject(new Error(`a match on ${this.system.name} did not start in time`))
    const timer = setTimeout(fail, JOIN_TIMEOUT_MS)

    try {
      return new Table(await Promise.race([this.system.seatPlayers(this.#wire, userIds), timeout.promise]))
    } finally {
      clearTimeout(timer)
    }
  }
}
