import { globSync } from 'node:fs'
import { expect, it } from '@jest/globals'
import { readProjectFile, ROOT } from '#support/project-files.ts'
import { PLANTED_BUGS } from '#support/simulation/planted/backend-bugs.ts'
import { PLANTED_ENGINE_BUGS } from '#support/simulation/planted/engine-bugs.ts'

/** Matches a line of a union type, and captures its string without the quotes. */
const UNION_MEMBER = /^ {2}\| ['"](.+)['"]$/gm

const SIMULATIONS = [
  {
    name: 'backend',
    bugs: PLANTED_BUGS,
    rulesFile: 'test/support/simulation/fleet/rules.ts',
    sources: 'test/support/simulation/fleet/**/*.ts',
  },
  {
    name: 'mesh',
    bugs: PLANTED_ENGINE_BUGS,
    rulesFile: 'src/lab/simulator/cluster/checks.ts',
    sources: 'src/lab/simulator/cluster/**/*.ts',
  },
]

/** A checker is a module that reports a rule which no other module reports. Returns the checker of each such rule. */
function findCheckers(rulesFile: string, sources: string): Map<string, string> {
  const modules = globSync(sources, { cwd: ROOT }).map((path) => ({
    path,
    code: readProjectFile(path).replaceAll(UNION_MEMBER, ''),
  }))

  const checkers = new Map<string, string>()
  for (const [, rule = ''] of readProjectFile(rulesFile).matchAll(UNION_MEMBER)) {
    const [first, second] = modules.filter(
      ({ code }) => code.includes(`'${rule}'`) || code.includes(`"${rule}"`),
    )
    if (first && !second) checkers.set(rule, first.path)
  }
  return checkers
}

it.each(SIMULATIONS)(
  '[SIM-13] CI runs exactly one planted bug for each checker of the $name simulation',
  ({ bugs, rulesFile, sources }) => {
    const checkers = findCheckers(rulesFile, sources)
    const tested = bugs
      .filter(({ runsInCi }) => runsInCi)
      .map(({ rule }) => checkers.get(rule) ?? `no single module reports "${rule}"`)

    expect(tested.toSorted()).toEqual([...new Set(checkers.values())].toSorted())
  },
)
