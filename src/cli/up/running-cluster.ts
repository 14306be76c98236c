import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { errorMessage } from '../../base/errors.ts'
import { isInteger, isObject, tryParseJson } from '../../base/exact-json.ts'
import { type Environment, getOrDefault } from '../../platform/config/env.ts'
import { isOtherProcess } from '../signals.ts'
import { printNotice } from '../terminal.ts'

/** `gamemesh up` writes this file to its working directory, so that other commands can find the cluster. */
export const RUNNING_FILE = '.gamemesh-up.json'

/** The variables that other commands need. Secrets such as PLAYER_KEY are never written to the file. */
const SHARED_VARIABLES = [
  'DATA_DIR',
  'ACTIVE_SESSION_POLICY',
  'SESSION_TTL_SECONDS',
  'SESSION_RETENTION_DAYS',
]

/**
 * Writes `RUNNING_FILE`, and returns a function that deletes the file. If another cluster is already running in this
 * directory, other commands keep using that cluster.
 */
export function announceCluster(environment: Environment): () => void {
  if (readRunningCluster()) {
    printNotice('another cluster is running in this directory; set DATA_DIR to run commands against this one')
    return () => {}
  }
  const variables = pickShared((name) => getOrDefault(environment, name, ''))
  try {
    writeFileSync(RUNNING_FILE, `${JSON.stringify({ pid: process.pid, variables })}\n`)
  } catch (error) {
    printNotice(`other commands need DATA_DIR to find this cluster: ${errorMessage(error)}`)
    return () => {}
  }
  return () => rmSync(RUNNING_FILE, { force: true })
}

/** Returns the variables of the cluster that is running in this directory. A file left by a crash is ignored. */
export function readRunningCluster(): Environment | undefined {
  const content = readRunningFile()
  if (!isObject(content)) return undefined
  const { pid, variables } = content
  if (!isInteger(pid) || !isOtherProcess(pid) || !isObject(variables)) return undefined
  return pickShared((name) => (typeof variables[name] === 'string' ? variables[name] : ''))
}

function pickShared(valueOf: (name: string) => string): Environment {
  return Object.fromEntries(SHARED_VARIABLES.map((name) => [name, valueOf(name)]))
}

function readRunningFile(): unknown {
  try {
    return tryParseJson(readFileSync(RUNNING_FILE, 'utf8'))
  } catch {
    return undefined
  }
}
