// `npm run bench -- chat` measures the cost of chat, and what a flood of it does to play. See bench/README.md.
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { startCassandraStore } from '../../test/support/load/cassandra-store.ts'
import { formatChecks, formatRow, meetsTargets } from '../load/scenario.ts'
import { parseNames, parsePositiveInteger } from '../options.ts'
import { measureCosts } from './costs.ts'
import { measureFlood } from './flood.ts'

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    players: { type: 'string', default: '1000' },
    seconds: { type: 'string', default: '60' },
  },
})
const names = parseNames('--only', values.only, ['costs', 'flood'])
const players = parsePositiveInteger('--players', values.players)
const seconds = parsePositiveInteger('--seconds', values.seconds)

await using stack = new AsyncDisposableStack()
const directory = stack.use(mkdtempDisposableSync(join(tmpdir(), 'gamemesh-bench-'))).path
// Keeps one Cassandra node running for both parts.
stack.use(await startCassandraStore())
const PARTS = {
  costs: () => measureCosts(directory, players, seconds),
  flood: () => measureFlood(directory, seconds),
}

console.log(formatChecks([]))
for (const name of names) {
  for await (const check of PARTS[name]()) {
    console.log(formatRow(check))
    if (!meetsTargets([check])) process.exitCode = 1
  }
}
