// `npm run bench -- transfer [<players>]` exports and imports both stores with a limited heap. It fails if a command
// runs out of memory or loses a player.
import { mkdtempDisposableSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { writeExportFile } from '../src/cli/transfer/export-file.ts'
import { runGamemesh } from '../test/support/e2e/gamemesh-process.ts'
import { samplePlayers } from '../test/support/sample-players.ts'
import { startCassandraStore } from '../test/support/load/cassandra-store.ts'

/** The young generation takes three semi-spaces, so the whole heap has 348 MiB, which is under 400 MB. */
const HEAP_FLAGS = ['--max-old-space-size=300', '--max-semi-space-size=16']
/** Matches the heap's size before a collection, in the output of `--trace-gc`. */
const HEAP_BEFORE_GC = /([\d.]+) \([\d.]+\) ->/g

const players = Number(process.argv[2] ?? 1_000_000)
if (!Number.isInteger(players) || players < 1) throw new Error('usage: npm run bench -- transfer [<players>]')

using folder = mkdtempDisposableSync(join(tmpdir(), 'gamemesh-transfer-'))
await using cassandra = await startCassandraStore()
const embedded = { STORAGE: 'embedded' }

async function measure(step: string, args: string[], environment: Record<string, string>): Promise<void> {
  const startMs = performance.now()
  const options = { folder: folder.path, environment, nodeFlags: [...HEAP_FLAGS, '--trace-gc'] }
  const { status, stdout, stderr } = await runGamemesh(args, options).finished
  if (status !== 0) throw new Error(`${step} failed: ${stderr}`)

  for (const kind of ['sessions', 'scores'])
    if (!stdout.includes(`${kind}: ${players.toLocaleString('en-US')}\n`))
      throw new Error(`${step} lost ${kind}`)

  const seconds = (performance.now() - startMs) / 1_000
  const peakMib = stdout.matchAll(HEAP_BEFORE_GC).reduce((peak, [, mib]) => Math.max(peak, Number(mib)), 0)
  console.log(`| ${step} | ${seconds.toFixed(0)} s | ${peakMib.toFixed(0)} MiB |`)
}

const sample = join(folder.path, 'sample')
await writeExportFile(sample, samplePlayers(players))
console.log(
  `${players} players, each with a session and a score: ${(statSync(sample).size / 1e6).toFixed(0)} MB\n`,
)

console.log('| Step | Time | Peak heap |\n|---|---|---|')
await measure('Import into the embedded store', ['import', sample], embedded)
await measure('Export from the embedded store', ['export', 'from-embedded'], embedded)
await measure('Import into Cassandra', ['import', 'from-embedded'], cassandra.env)
await measure('Export from Cassandra', ['export', 'from-cassandra'], cassandra.env)
