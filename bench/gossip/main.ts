// `npm run bench -- gossip` benchmarks the real mesh engine in virtual time. The report includes the timing preset.
import { spawn } from 'node:child_process'
import { availableParallelism } from 'node:os'
import { fileURLToPath } from 'node:url'
import { presetConfig } from '../../src/mesh/engine/config.ts'
import { FULL, type ResultRow, QUICK, jobs } from './rows.ts'

const HELP = `npm run bench -- gossip [--quick] [--only <prefix>]

  --quick          use fewer seeds and shorter runs
  --only <prefix>  run only the jobs whose name starts with the prefix (update, bulk, idle, death, quiet, ...)
`
const JOB = '--job'

const args = process.argv.slice(2)
const scale = args.includes('--quick') ? QUICK : FULL
const allJobs = jobs(scale)

/** Each job gets its own process, so that it does not benefit from code that another job has optimized. */
function runInChildProcess(name: string): Promise<ResultRow> {
  const flags = args.includes('--quick') ? ['--quick'] : []
  const child = spawn(process.execPath, [fileURLToPath(import.meta.url), JOB, name, ...flags], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  let output = ''
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => (output += chunk))
  return new Promise((resolve, reject) => {
    child.once('error', reject)
    child.once('close', (status) => {
      if (status === 0) resolve(JSON.parse(output) as ResultRow)
      else reject(new Error(`${name}: exit status ${status}`))
    })
  })
}

/** These jobs measure real time or CPU time, so they run one at a time. */
const EXCLUSIVE_JOBS = /^(?:tcp|keys)/

async function runAll(names: readonly string[]): Promise<ResultRow[]> {
  const rows = new Map<string, ResultRow>()
  const run = async (queue: string[]) => {
    for (let name = queue.shift(); name !== undefined; name = queue.shift()) {
      const row = await runInChildProcess(name)
      rows.set(name, row)
      console.error(`${row.metric}: ${row.measured}`)
    }
  }
  const parallel = names.filter((name) => !EXCLUSIVE_JOBS.test(name))
  await Promise.all(Array.from({ length: availableParallelism() }, () => run(parallel)))
  await run(names.filter((name) => EXCLUSIVE_JOBS.test(name)))
  return names.flatMap((name) => rows.get(name) ?? [])
}

function print(rows: readonly ResultRow[]): void {
  const { timing, fanout, extraPeers, frameBytes } = presetConfig('local')
  console.log(
    `Virtual time; preset local: ${JSON.stringify({ ...timing, fanout, extraPeers, frameBytes })}\n`,
  )
  console.log('| metric | target | measured | |\n|---|---|---|---|')
  for (const { metric, target, measured, met } of rows) {
    console.log(
      `| ${metric} | ${target} | ${measured} | ${met === undefined ? '' : met ? 'met' : '**missed**'} |`,
    )
  }
  const missed = rows.filter(({ met }) => met === false).length
  console.log(`\n${rows.length - missed} met, ${missed} missed`)
  if (missed > 0) process.exitCode = 1
}

const job = args[args.indexOf(JOB) + 1]
if (args.includes('--help')) {
  process.stdout.write(HELP)
} else if (args.includes(JOB)) {
  const run = allJobs.find(([name]) => name === job)?.[1]
  if (!run) throw new Error(`unknown job: ${job}`)
  console.log(JSON.stringify(await run()))
} else {
  const only = args.includes('--only') ? (args[args.indexOf('--only') + 1] ?? '') : ''
  print(await runAll(allJobs.map(([name]) => name).filter((name) => name.startsWith(only))))
}
