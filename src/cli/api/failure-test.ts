import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { relative } from 'node:path'
import { failedCall, failureList, type RulesFailure } from '../../backend/schemas/rules-failure.ts'
import { errorMessage } from '../../base/errors.ts'
import { isDeeperThan, parseWithEscapedKeys, tryParseJson } from '../../base/exact-json.ts'
import { UsageError } from '../flags.ts'
import { CommandError, printable, printNotice } from '../terminal.ts'
import { callApi, type Target } from './http.ts'

/** A much deeper literal would overflow the parser's stack. */
const MAX_DEPTH = 100
const HEADER = `// This file has a match's hidden state, its next random numbers and its players' data. Review it before you share or commit it.
import { test } from 'node:test'
import { replayCall } from 'gamemesh/testing'
`

export async function listFailures(target: Target, matchId: string): Promise<RulesFailure[]> {
  const list = await callApi(target, { path: `/api/rules-failures?match_id=${matchId}` }, failureList)
  const missing = printable(list.unresponsive_servers.join(', '))
  if (missing !== '') printNotice(`no response from ${missing}; failures of the rules may be missing`)
  return list.failures
}

/**
 * Writes a file with one test for each failure. It never overwrites a file, which may have a developer's assertions.
 */
export async function writeTests(
  target: Target,
  failures: readonly RulesFailure[],
  path: string,
  rulesPath?: string,
) {
  let code = HEADER
  for (const { match_id: matchId, bug_id: bugId, queue, event } of failures) {
    const response = await callApi(target, { path: `/api/rules-failures/${matchId}/${bugId}` }, failedCall)
    const rules = toLiteral(relative('', rulesPath ?? findRules(queue)))
    const call = toLiteral(parseWithEscapedKeys(response.call_json))
    code += `\ntest(${toLiteral(event)}, async () => {\n  await replayCall(${rules}, ${call})\n})\n`
  }

  try {
    writeFileSync(path, code, { flag: 'wx', mode: 0o600 })
  } catch (error) {
    throw new CommandError(
      existsSync(path) ? `${path} already exists; rename or delete it` : errorMessage(error),
    )
  }
}

function findRules(queue: string): string {
  const queues = existsSync('queues.json') && tryParseJson(readFileSync('queues.json', 'utf8').trim())
  const path: unknown = Object(queues)[queue]?.rules
  if (typeof path === 'string') return path
  throw new UsageError(`this folder has no queues.json with rules for "${printable(queue)}"; pass --rules`)
}

/**
 * Everything from a server enters the file through here.
 * Unlike JSON pasted into code, it keeps `__proto__` an ordinary key.
 */
export function toLiteral(value: unknown): string {
  if (isDeeperThan(value, MAX_DEPTH)) return `JSON.parse(${toLiteral(JSON.stringify(value))})`
  const code = JSON.stringify(value, null, 2).replace(/^( *)"__proto__":/gm, '$1["__proto__"]:')
  return code.split('\n').map(printable).join('\n  ')
}
