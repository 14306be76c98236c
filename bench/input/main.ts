// `npm run bench -- input` measures what finely divided input costs a server. See bench/README.md.
import { spawnSync } from 'node:child_process'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { createReport, type Row } from '../matches/report.ts'
import { parseNames } from '../options.ts'
import { installDevices } from '../restart/device.ts'
import { ATTACKS, measureAttack } from './attacks.ts'
import { printCosts } from './costs.ts'
import { type ShapeName, SHAPES } from './shapes.ts'

const PARTS = ['costs', 'direct', 'caddy'] as const
const SHAPE_NAMES = Object.keys(SHAPES) as ShapeName[]

const HELP = `npm run bench -- input [options]

  --only <parts>    comma-separated parts to run: ${PARTS.join(', ')} (default: all)
  --shape <names>   comma-separated shapes (default: all for the costs, and ${ATTACKS.join(', ')} for the attacks)
  --checkout <dir>  measure another checkout's server; run "npm run setup" there first
  --help

Shapes: ${SHAPE_NAMES.join(', ')}
`

async function run(): Promise<void> {
  const { values } = parseArgs({
    options: {
      only: { type: 'string' },
      shape: { type: 'string' },
      checkout: { type: 'string', default: join(import.meta.dirname, '../..') },
      help: { type: 'boolean' },
    },
  })
  if (values.help) return void process.stdout.write(HELP)

  const checkout = resolve(values.checkout)
  const parts = parseNames('--only', values.only, PARTS)
  const shapes = parseNames('--shape', values.shape, SHAPE_NAMES)
  if (process.platform !== 'linux') throw new Error('this benchmark needs Linux, because it reads /proc')
  if (parts.includes('caddy') && spawnSync('caddy', ['version']).status !== 0)
    throw new Error('caddy is not on the PATH; install it, or pass --only costs,direct')

  if (parts.includes('costs') && !(await printCosts(checkout, shapes))) process.exitCode = 1

  installDevices()
  const rows: Row[] = []
  for (const part of parts.filter((name) => name !== 'costs')) {
    for (const name of values.shape ? shapes : ATTACKS) {
      const row = await measureAttack(checkout, name, part === 'caddy')
      console.error(`${row.scenario}: ${row.result}`)
      rows.push(row)
    }
  }

  const { markdown, meetsTargets } = createReport(rows)
  if (rows.length > 0) console.log(`\n${markdown}`)
  if (!meetsTargets) process.exitCode = 1
}

await run()
