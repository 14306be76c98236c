// `npm run bench -- contention [burst] [floods] [sites] [clock] [abuse] [distant]` measures what concurrent requests
// cost other players.
import { parseArgs } from 'node:util'
import { createReport, type Row } from '../matches/report.ts'
import { measureAbuse } from './abuse.ts'
import { measureClock } from './clock.ts'
import { measureDistantRegion } from './distant-region.ts'
import { measureBurst, measureFloods } from './one-site.ts'
import { measureSites } from './three-sites.ts'

const { positionals: names, values } = parseArgs({
  allowPositionals: true,
  options: {
    'state-kib': { type: 'string', default: '128' },
    addresses: { type: 'string', default: '1' },
    floods: { type: 'string', default: '' },
  },
})
const distantOptions = {
  stateKib: Number(values['state-kib']),
  addresses: Number(values.addresses),
  floods: new RegExp(values.floods),
}

const SCENARIOS = new Map([
  ['burst', measureBurst],
  ['floods', measureFloods],
  ['sites', measureSites],
  ['clock', measureClock],
  ['abuse', measureAbuse],
  ['distant', () => measureDistantRegion(distantOptions)],
])

const rows: Row[] = []
for (const name of names.length > 0 ? names : SCENARIOS.keys()) {
  const measure = SCENARIOS.get(name)
  if (!measure) throw new Error(`unknown scenario "${name}"; choose from ${[...SCENARIOS.keys()].join(', ')}`)

  for await (const row of measure()) {
    console.error(`${row.scenario}: ${row.result}`)
    rows.push(row)
  }
}

const { markdown, meetsTargets } = createReport(rows)
console.log(markdown)
if (!meetsTargets) process.exitCode = 1
