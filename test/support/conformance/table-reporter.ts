import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { TEST_FOLDER } from '../cassandra/own.ts'

interface Cell {
  readonly scenario: string
  readonly client: string
  readonly result: string
}

const resultsFile = () => join(process.env[TEST_FOLDER] ?? '', 'conformance.jsonl')

/** Passes a result from a worker to the reporter. Jest's own results have no place for a measurement. */
export function recordResult(cell: Cell): void {
  appendFileSync(resultsFile(), `${JSON.stringify(cell)}\n`)
}

/** Prints the conformance table in Markdown, if the run included any scenario. */
export default class TableReporter {
  onRunComplete(): void {
    if (!existsSync(resultsFile())) return
    const lines = readFileSync(resultsFile(), 'utf8').trim().split('\n')
    const cells = lines.map((line): Cell => JSON.parse(line))
    const clients = [...new Set(cells.map(({ client }) => client))]
    const rows = [...Map.groupBy(cells, ({ scenario }) => scenario.replace(/^\[.*?\] /, ''))]
      .toSorted(([a], [b]) => a.localeCompare(b))
      .map(([title, row]) => [
        title,
        ...clients.map((name) => row.find(({ client }) => client === name)?.result ?? 'not run'),
      ])
    const [header, ...body] = [['Scenario', ...clients], ...rows].map((row) => `| ${row.join(' | ')} |`)
    process.stderr.write(['', header, `|${'---|'.repeat(clients.length + 1)}`, ...body, '', ''].join('\n'))
  }
}
