// Pins processes to cores, and reads their resource use.
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, statfsSync } from 'node:fs'

/** /proc reports CPU time in hundredths of a second. */
const MICROS_PER_TICK = 10_000
const TMPFS_MAGIC = 0x01021994
const PIN_ATTEMPTS = 20

export interface Cores {
  readonly server: number
  readonly generator: number
}

/** Chooses the first and the last core, because neighboring numbers can be two threads of one physical core. */
export function chooseCores(): Cores {
  if (process.platform !== 'linux')
    throw new Error('this benchmark needs Linux, because it pins processes to cores with taskset')

  for (const program of ['taskset', 'setpriv'])
    if (spawnSync(program, ['--version']).status !== 0)
      throw new Error(`this benchmark needs ${program}; install util-linux`)

  const allowed = /^Cpus_allowed_list:(.*)/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1]
  const [generator, ...others] = allowed?.match(/\d+/g)?.map(Number) ?? []
  const server = others.at(-1)
  if (generator === undefined || server === undefined) throw new Error('this benchmark needs two cores')
  return { server, generator }
}

/** Returns a wrapper command that pins a program. The kernel kills that program when this process exits. */
export function onCore(core: number): string[] {
  return ['setpriv', '--pdeathsig', 'KILL', 'taskset', '--cpu-list', String(core)]
}

/** Moves all threads of a running process. */
export function pin(pid: number, core: number): void {
  const args = ['--all-tasks', '--pid', '--cpu-list', String(core), String(pid)]
  // taskset fails if a thread exits while it runs.
  for (let attempt = 0; attempt < PIN_ATTEMPTS; attempt++) if (spawnSync('taskset', args).status === 0) return
  throw new Error(`taskset could not move process ${pid} to core ${core}`)
}

/** Returns the user and system time of all threads, including those that have exited. */
export function cpuMicros(pid: number): number {
  return parseCpuMicros(readFileSync(`/proc/${pid}/stat`, 'utf8'))
}

/** Returns the CPU time of the running threads whose names match. */
export function threadCpuMicros(pid: number, name: RegExp): number {
  let micros = 0
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    try {
      const stat = readFileSync(`/proc/${pid}/task/${thread}/stat`, 'utf8')
      if (name.test(stat)) micros += parseCpuMicros(stat)
    } catch {
      // The thread has just exited.
    }
  }
  return micros
}

function parseCpuMicros(stat: string): number {
  // The fields follow the program's name, which can contain spaces.
  const fields = stat.slice(stat.lastIndexOf(') ') + 2).split(' ')
  const [userTicks, systemTicks] = fields.slice(11, 13)
  return (Number(userTicks) + Number(systemTicks)) * MICROS_PER_TICK
}

/** Returns the time in which a core ran any program, or was taken away by the hypervisor. */
export function busyMicros(core: number): number {
  const line = new RegExp(`^cpu${core} (.*)`, 'm').exec(readFileSync('/proc/stat', 'utf8'))?.[1] ?? ''
  const [user, nice, system, _idle, _ioWait, irq, softIrq, steal] = line.split(' ')
  const ticks = [user, nice, system, irq, softIrq, steal].reduce((sum, value) => sum + Number(value), 0)
  return ticks * MICROS_PER_TICK
}

/** Returns the number of write requests that the machine's disks have completed. A cloud volume limits them as IOPS. */
export function diskWrites(): number {
  // Only hardware has a `device`, so this skips the layers that would count a request twice.
  const disks = readdirSync('/sys/block').filter((name) => existsSync(`/sys/block/${name}/device`))
  const counts = disks.map((name) => readFileSync(`/sys/block/${name}/stat`, 'utf8').match(/\d+/g)?.[4])
  return counts.reduce((sum, count) => sum + Number(count), 0)
}

export function openFileLimit(): number {
  return Number(/^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1])
}

export function isInMemory(folder: string): boolean {
  return statfsSync(folder).type === TMPFS_MAGIC
}
