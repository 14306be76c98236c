import { PLANTED_ENGINE_BUGS } from './planted/engine-bugs.ts'
import { findBug, findEngineBug, type Search } from './planted/find-bug.ts'
import { PLANTED_BUGS } from './planted/backend-bugs.ts'
import { writeAll } from '../../src/cli/line-sink.ts'
import type { FleetOptions } from './fleet-command.ts'
import { writeReport } from '../../src/cli/sim/output.ts'

interface SearchedBug extends Search {
  readonly name: string
  readonly level: 'fleet' | 'mesh'
}

/** Injects known bugs, and reports the first seed that detects each bug. */
export async function findPlantedBugs({
  seconds,
  seeds,
  from,
  json,
}: Pick<FleetOptions, 'seconds' | 'seeds' | 'from' | 'json'>): Promise<number> {
  const bugs: SearchedBug[] = []
  const add = (bug: SearchedBug) => {
    bugs.push(bug)
    if (!json) writeAll(`${bug.name}: ${formatSearch(bug, seeds)}\n`)
  }
  for (const bug of PLANTED_BUGS)
    add({ name: bug.name, level: 'fleet', ...(await findBug(bug, seconds, { from, seeds })) })
  for (const bug of PLANTED_ENGINE_BUGS)
    add({ name: bug.name, level: 'mesh', ...(await findEngineBug(bug, { from, seeds })) })
  const found = bugs.filter(({ seed }) => seed !== undefined).length
  return writeReport(
    { report: json ? 'json' : 'text' },
    { level: 'planted', options: { from, seeds, seconds }, ok: found === bugs.length, result: { bugs } },
    { text: () => `${found} of ${bugs.length} planted bugs found\n` },
  )
}

function formatSearch({ seed, rules }: Search, seeds: number): string {
  return seed === undefined ? `not found in ${seeds} seeds` : `seed ${seed}: ${rules.join('; ')}`
}
