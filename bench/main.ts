// `npm run bench`. See bench/README.md.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { availableParallelism, cpus, tmpdir } from 'node:os'
import { join } from 'node:path'
import { errorMessage } from '../src/base/errors.ts'
import { embedded } from './embedded/part.ts'
import { load } from './load/part.ts'
import { matches } from './matches/part.ts'
import { type BenchOptions, HELP, parseOptions, type PartName, STANDALONE } from './options.ts'
import type { Part } from './part.ts'
import { play } from './play/part.ts'
import { sites } from './sites/part.ts'

const PARTS: Readonly<Record<PartName, Part>> = { load, embedded, sites, matches, play }

async function run({ parts, json, ...settings }: BenchOptions): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'gamemesh-bench-'))
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }))
  // By default, Ctrl-C would skip the `exit` handler.
  process.once('SIGINT', () => process.exit(130))

  const machine = { cpu: cpus()[0]?.model.trim(), cores: availableParallelism(), node: process.versions.node }
  console.log(`${machine.cpu}, ${machine.cores} cores, Node ${machine.node}`)
  const results: Record<string, object> = { machine }
  for (const name of parts) {
    const result = await PARTS[name]({ directory, ...settings })
    console.log(`\n${result.markdown}`)
    Object.assign(results, { [name]: result.json }, result.topLevelJson)
    if (!result.meetsTargets) process.exitCode = 1
  }
  if (json !== undefined) writeFileSync(json, `${JSON.stringify(results, null, 2)}\n`)
}

const standalone = STANDALONE.get(process.argv[2] ?? '')
if (standalone) {
  // Removing the name leaves the benchmark with only its own arguments.
  process.argv.splice(2, 1)
  await import(standalone)
} else {
  try {
    const options = parseOptions(process.argv.slice(2))
    if (options === 'help') process.stdout.write(HELP)
    else await run(options)
  } catch (error) {
    // A SuppressedError's message names neither of its two errors.
    console.error(error instanceof SuppressedError ? error : errorMessage(error))
    process.exitCode = 2
  }
}
