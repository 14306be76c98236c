// `npm run bench -- async` measures asynchronous matches on Cassandra. See bench/README.md.
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Check, formatChecks, formatRow, meetsTargets } from '../load/scenario.ts'
import { measureDelivery, measureList, measureLive, measureMoves, measureSleeping } from './costs.ts'
import { measureDeadlines } from './deadlines.ts'
import { type Deployment, startDeployment } from './deployment.ts'
import { type AsyncOptions, HELP, parseOptions, type PartName } from './options.ts'

const PARTS: Record<PartName, (deployment: Deployment, options: AsyncOptions) => Promise<Check[]>> = {
  live: measureLive,
  moves: measureMoves,
  sleeping: measureSleeping,
  list: measureList,
  delivery: measureDelivery,
  deadlines: measureDeadlines,
}

async function run(options: AsyncOptions): Promise<void> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'gamemesh-async-'))
  await using deployment = await startDeployment(folder.path)

  const checks: Check[] = []
  for (const name of options.parts) {
    console.error(`${process.uptime().toFixed(0)} s: ${name}`)
    const measured = await PARTS[name](deployment, options)
    for (const check of measured) console.error(`  ${formatRow(check)}`)
    checks.push(...measured)
  }

  console.log(`\n${formatChecks(checks)}`)
  if (!meetsTargets(checks)) process.exitCode = 1
}

const options = parseOptions(process.argv.slice(2))
if (options === 'help') process.stdout.write(HELP)
else await run(options)
