import type { PartResult } from '../part.ts'

export interface Row {
  readonly scenario: string
  readonly result: string
  /** The unrounded measurements, for the JSON file. */
  readonly values: Readonly<Record<string, number>>
  readonly target?: { readonly description: string; readonly isMet: boolean }
}

export function createReport(rows: readonly Row[]): PartResult {
  const lines = rows.map(({ scenario, result, target }) => {
    const status = target ? (target.isMet ? 'Met' : 'Missed') : ''
    return `| ${scenario} | ${result} | ${target?.description ?? ''} | ${status} |`
  })
  return {
    markdown: ['| Scenario | Result | Target | Status |', '|---|---|---|---|', ...lines].join('\n'),
    json: { rows },
    meetsTargets: rows.every(({ target }) => target?.isMet ?? true),
  }
}
