import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { loadPageRenderer } from '../../../../platform/http/web-files.ts'
import { type Bounds, limitReports } from '../presets/metrics.ts'
import type { FinishedRun } from './evaluate-run.ts'
import { runPage } from './run-page.ts'

export const NODE_LOGS = 'node-logs'
const LINES_PER_CHUNK = 1_000

/**
 * Writes the result, history, messages, logs and timeline to a folder. The history and messages are truncated at
 * `maxBytes`.
 */
export function storeRun(
  folder: string,
  title: string,
  run: FinishedRun,
  limits: Bounds,
  maxBytes: number,
): void {
  const { record, result, logs } = run
  mkdirSync(join(folder, NODE_LOGS), { recursive: true })
  const fullResult = { ...result, limits: limitReports(limits, result) }
  writeFileSync(join(folder, 'results.json'), `${JSON.stringify(fullResult, null, 2)}\n`)
  writeLines(join(folder, 'history.jsonl'), record.history, maxBytes)
  writeLines(join(folder, 'messages.jsonl'), record.journal.entries, maxBytes)
  writeFileSync(join(folder, 'timeline.html'), loadPageRenderer().report(runPage(title, run, limits)))
  for (const [node, log] of logs) {
    if (log.length > 0) writeFileSync(join(folder, NODE_LOGS, `${node}.log`), `${log.join('\n')}\n`)
  }
}

/**
 * Writes in chunks, because a long run's messages may not fit in a single JavaScript string. If the file is truncated,
 * its last line reports how many entries were omitted.
 */
function writeLines(file: string, values: readonly unknown[], maxBytes: number): void {
  writeFileSync(file, '')
  let bytes = 0
  for (let at = 0; at < values.length; at += LINES_PER_CHUNK) {
    const chunk = values.slice(at, at + LINES_PER_CHUNK)
    const text = chunk.map((value) => `${JSON.stringify(value)}\n`).join('')
    bytes += Buffer.byteLength(text)
    if (bytes > maxBytes) return appendFileSync(file, `${JSON.stringify({ leftOut: values.length - at })}\n`)
    appendFileSync(file, text)
  }
}
