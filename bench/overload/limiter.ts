// The process that enforces CPU limits. In the generator, thousands of retries would delay the checks, and a server
// would then run and stall for too long at a time.
import { limitCpu } from '../cpu-limit.ts'

export interface Quota {
  readonly pid: number
  /** The share of a core. */
  readonly share: number
}

const limits = new DisposableStack()
// However the benchmark ends, it must not leave a process suspended.
process.on('exit', () => limits.dispose())
for (const event of ['disconnect', 'SIGINT', 'SIGTERM']) process.on(event, () => process.exit())

for (const { pid, share } of JSON.parse(process.argv[2] ?? '') as Quota[]) limits.use(limitCpu(pid, share))
process.send?.('started')
