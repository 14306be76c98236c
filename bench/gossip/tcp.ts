// Measures update latency and failure detection with 16 real processes on loopback.
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { summarizeSpread, type Spread } from '../../src/lab/simulator/cluster/run/watches.ts'
import { eventually } from '../../test/support/eventually.ts'
import type { Command, Report } from './tcp-node.ts'

const NODES = 16
const UPDATES = 50
const DEATHS = 8
const NODE = fileURLToPath(new URL('tcp-node.ts', import.meta.url))
const BETWEEN_UPDATES_MS = 230
const SETTLE_MS = 3000

export interface TcpResult {
  readonly update: Spread
  readonly death: Spread
}

class NodeProcess {
  readonly name: string
  readonly child: ChildProcess
  address = ''
  live = 1
  readonly eventTimes = new Map<string, number>()

  constructor(name: string) {
    this.name = name
    this.child = fork(NODE, [name], { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] })
    this.child.on('message', (message: Report) => {
      if (message.kind === 'address') this.address = message.address
      else if (message.kind === 'live') this.live = message.count
      else this.eventTimes.set(`${message.kind} ${message.subject}`, message.atMs)
    })
  }

  send(command: Command): void {
    this.child.send(command)
  }
}

function lastMs(processes: readonly NodeProcess[], subject: string): number {
  return Math.max(...processes.map(({ eventTimes }) => eventTimes.get(subject) ?? Number.NaN))
}

async function measureUpdates(processes: readonly NodeProcess[]): Promise<Spread> {
  const samples: number[] = []
  for (let update = 0; update < UPDATES; update++) {
    const key = `key-${update}`
    const writer = processes[update % processes.length]
    if (!writer) break
    writer.send({ kind: 'set', key })
    const others = processes.filter((member) => member !== writer)
    await eventually(key, () => others.every(({ eventTimes }) => eventTimes.has(`key ${key}`)))
    samples.push(lastMs(others, `key ${key}`) - (writer.eventTimes.get(`set ${key}`) ?? Number.NaN))
    await pause(BETWEEN_UPDATES_MS)
  }
  return summarizeSpread(samples)
}

async function measureDeaths(processes: NodeProcess[], seed: NodeProcess): Promise<Spread> {
  const samples: number[] = []
  for (let death = 0; death < DEATHS; death++) {
    const victim = processes.pop()
    if (!victim) break
    const killedMs = Number(process.hrtime.bigint() / 1000n) / 1000
    victim.child.kill('SIGKILL')
    await eventually(`death of ${victim.name}`, () =>
      processes.every(({ eventTimes }) => eventTimes.has(`dead ${victim.name}`)),
    )
    samples.push(lastMs(processes, `dead ${victim.name}`) - killedMs)
    const next = new NodeProcess(`late-${death}`)
    await eventually('the replacement node', () => next.address !== '')
    next.send({ kind: 'join', addresses: [seed.address] })
    processes.unshift(next)
    await eventually('all views', () => processes.every(({ live }) => live === NODES))
    await pause(SETTLE_MS)
  }
  return summarizeSpread(samples)
}

export async function measureTcp(): Promise<TcpResult> {
  const processes = Array.from({ length: NODES }, (_, index) => new NodeProcess(`node-${index}`))
  const initialProcesses = new Set(processes)
  try {
    await eventually('addresses', () => processes.every(({ address }) => address !== ''))
    const [seed, ...others] = processes
    if (!seed) throw new Error('no node process was started')
    for (const member of others) member.send({ kind: 'join', addresses: [seed.address] })
    await eventually('all views', () => processes.every(({ live }) => live === NODES))
    await pause(SETTLE_MS)
    const update = await measureUpdates(processes)
    return { update, death: await measureDeaths(processes, seed) }
  } finally {
    for (const member of [...initialProcesses, ...processes]) {
      if (member.child.exitCode !== null || member.child.signalCode !== null) continue
      member.child.kill('SIGKILL')
      await once(member.child, 'exit')
    }
  }
}
