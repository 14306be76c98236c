import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseEnv } from 'node:util'
import { errorMessage, isError } from '../../base/errors.ts'

/** Maps environment variable names to values. A blank value is treated as unset. */
export type Environment = Readonly<Record<string, string | undefined>>

export const ENV_FILE = '.env'

export interface LoadedEnvironment {
  readonly environment: Environment
  /** The numbers of the lines in `.env` that could not be parsed. */
  readonly invalidLines: readonly number[]
}

/**
 * Merges `process.env` with the `.env` file in `directory`. `process.env` takes precedence. No other module reads
 * `process.env`.
 */
export function readEnvironment(
  directory: string = process.cwd(),
  variables: Environment = process.env,
): LoadedEnvironment {
  const content = readEnvFile(join(directory, ENV_FILE))
  return { environment: { ...parseEnv(content), ...variables }, invalidLines: findInvalidLines(content) }
}

/**
 * Returns the environment for a worker thread of Gamemesh, into which `NODE_OPTIONS` must not load a monitoring agent.
 */
export function workerEnvironment(): Environment {
  return { ...process.env, NODE_OPTIONS: '' }
}

/** Returns the `OTEL_` variables, or undefined if no trace endpoint is configured. */
export function tracingVariables(environment: Environment): Environment | undefined {
  const endpoints = ['OTEL_EXPORTER_OTLP_ENDPOINT', 'OTEL_EXPORTER_OTLP_TRACES_ENDPOINT']
  if (!endpoints.some((name) => isSet(environment, name))) return undefined
  const names = Object.keys(environment).filter(
    (name) => name.startsWith('OTEL_') && isSet(environment, name),
  )
  return Object.fromEntries(names.map((name) => [name, environment[name]]))
}

/**
 * Copies variables into `process.env`. Some libraries read `process.env` directly and would otherwise miss the values
 * from `.env`.
 */
export function copyToProcessEnv(variables: Environment): void {
  Object.assign(process.env, variables)
}

/** Whether an npm script started this process. */
export function startedByNpm(): boolean {
  return process.env['npm_lifecycle_event'] !== undefined
}

/**
 * `gamemesh up` sets this variable when it spawns the main server. The variable signals that the parent process runs
 * the demo.
 */
export const SUPERVISED = 'GAMEMESH_SUPERVISED'

export function isSupervised(): boolean {
  return process.env[SUPERVISED] === 'true'
}

function readEnvFile(path: string): string {
  try {
    return readFileSync(path, 'utf8').replace(/^\uFEFF/, '')
  } catch (error) {
    if (isError(error) && 'code' in error && error.code === 'ENOENT') return ''
    throw new Error(`${path} cannot be read: ${errorMessage(error)}`, { cause: error })
  }
}

/**
 * Matches a blank line, a comment or an assignment. A quoted value can span multiple lines. We check the syntax
 * ourselves because `parseEnv` silently skips or misreads invalid lines.
 */
const ENTRY =
  /[ \t\r]*(?:#[^\n]*|(?:export[ \t]+)?[^\s#=]+[ \t]*=[ \t]*(?:(?<quote>["'`])[^]*?\k<quote>)?[^\n]*)?(?:\n|$)/
const ENTRY_OR_INVALID_LINE = new RegExp(`${ENTRY.source}|(?<invalid>[^\n]*\n?)`, 'g')

function findInvalidLines(content: string): number[] {
  const invalid: number[] = []
  let line = 1
  for (const match of content.matchAll(ENTRY_OR_INVALID_LINE)) {
    if (match.groups?.['invalid']) invalid.push(line)
    line += match[0].split('\n').length - 1
  }
  return invalid
}

export function isSet(environment: Environment, name: string): boolean {
  return (environment[name] ?? '').trim() !== ''
}

export function getOrDefault(environment: Environment, name: string, fallback: string): string {
  return isSet(environment, name) ? (environment[name] ?? '').trim() : fallback
}
