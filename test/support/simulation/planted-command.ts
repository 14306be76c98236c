import { PLANTED_ENGINE_BUGS } from './planted/engine-bugs.ts'
import { findBug, findEngineBug, type Search } from './planted/find-bug.ts'
import { PLANTED_BUGS } from './planted/backend-bugs.ts'
import { UsageError } from '#src/cli/flags.ts'
import { writeAll } from '#src/cli/line-sink.ts'
import type { FleetOptions } from './fleet-command.ts'
import { writeReport } from '#src/cli/sim/output.ts'

interface SearchedBug extends Search {
  readonly name: string
  readonly rule: string
  readonly level: 'fleet' | 'mesh'
}

interface PlantedOptions extends Pick<FleetOptions, 'seconds' | 'seeds' | 'from' | 'json'> {
  /** Selects the bugs whose name contains this string. */
  readonly name?: string | undefined
}

/** Injects known bugs, and reports the first seed that violates each bug's rule. */
export async function findPlantedBugs({
  name = '',
  seconds,
  seeds,
  from,
  json,
}: PlantedOptions): Promise<number> {
  const isSelected = (bug: { readonly name: string }) => bug.name.includes(name)
  const bugs: SearchedBug[] = []
  const add = (bug: SearchedBug) => {
    bugs.push(bug)
    if (!json) writeAll(`${bug.name}: ${formatSearch(bug, seeds)}\n`)
  }

  for (const bug of PLANTED_BUGS.filter(isSelected))
    add({ name: bug.name, rule: bug.rule, level: 'fleet', ...(await findBug(bug, seconds, { from, seeds })) })
  for (const bug of PLANTED_ENGINE_BUGS.filter(isSelected))
    add({ name: bug.name, rule: bug.rule, level: 'mesh', ...(await findEngineBug(bug, { from, seeds })) })
  if (bugs.length === 0) throw new UsageError(`no planted bug has "${name}" in its name`)

  const found = bugs.filter(({ seed }) => seed !== undefined).length
  return writeReport(
    { report: json ? 'json' : 'text' },
    { level: 'planted', options: { from, seeds, seconds }, ok: found === bugs.length, result: { bugs } },
    { text: () => `${found} of ${bugs.length} planted bugs found\n` },
  )
}

function formatSearch({ seed, rule, otherRules }: SearchedBug, seeds: number): string {
  if (seed !== undefined) return `seed ${seed}: ${rule}`
  return `not found in ${seeds} seeds; other violations: ${otherRules.join('; ') || 'none'}`
}
