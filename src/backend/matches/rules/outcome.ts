// Checks what `reduce` has returned. This file uses no schema library, because it is also a part of
// `@gamemesh/client/local`, whose size zod would double.
import { isObject } from '../../../base/exact-json.ts'
import type { RulesLogEntry } from './rules.ts'

export interface Outcome {
  /** The state as JSON. */
  readonly state: string
  readonly timerAtMs?: number | null
  readonly remove?: readonly string[]
  readonly backfill?: boolean
  readonly log?: readonly RulesLogEntry[]
  readonly turn?: readonly string[]
  readonly summary?: unknown
  readonly task?: unknown
}

/** Throws if the value is invalid. `path` names the value in the error. */
type Check = (value: unknown, path: string) => void

const anyValue: Check = () => {}
const required = expecting('is required, and must be a JSON value', (value) => value !== undefined)
const userIds = optional(arrayOf(expecting('must be a user ID', (value) => typeof value === 'string')))

const LOG_ENTRY_FIELDS: Record<keyof RulesLogEntry, Check> = { data: required, to: userIds }

const OUTCOME_FIELDS: Record<keyof Outcome, Check> = {
  state: required,
  timerAtMs: expecting('must be a number or null', (value) => Number.isFinite(value ?? 0)),
  remove: userIds,
  backfill: optional(expecting('must be true or false', (value) => typeof value === 'boolean')),
  log: optional(arrayOf(checkLogEntry)),
  turn: userIds,
  summary: anyValue,
  task: anyValue,
}

export function checkOutcome(returned: object): Outcome {
  checkFields(returned, OUTCOME_FIELDS, '')
  return returned as Outcome
}

/** `callRules` adds `drawCount`, which says how often the event has called `random`. */
export function checkRejection({ error, reject, drawCount }: Readonly<Record<string, unknown>>) {
  if (typeof error !== 'string') throw invalidOutcome('error must be a string')
  userIds(reject, 'reject')
  return { error, reject: reject as string[] | undefined, hasDrawn: drawCount !== 0 }
}

function checkLogEntry(entry: unknown, path: string): void {
  if (!isObject(entry)) throw invalidOutcome(`${path} must be an object`)
  checkFields(entry, LOG_ENTRY_FIELDS, `${path}.`)
}

/** A misspelled field is an error. A log entry with a misspelled `to` would otherwise reach every player. */
function checkFields(object: object, fields: Readonly<Record<string, Check>>, prefix: string): void {
  for (const [name, check] of Object.entries(fields)) check(Reflect.get(object, name), prefix + name)

  const unknown = Object.keys(object).find((name) => !Object.hasOwn(fields, name))
  if (unknown !== undefined) throw invalidOutcome(`${JSON.stringify(prefix + unknown)} is not a known field`)
}

function expecting(requirement: string, isMet: (value: unknown) => boolean): Check {
  return (value, path) => {
    if (!isMet(value)) throw invalidOutcome(`${path} ${requirement}`)
  }
}

function optional(check: Check): Check {
  return (value, path) => {
    if (value !== undefined) check(value, path)
  }
}

function arrayOf(checkItem: Check): Check {
  return (value, path) => {
    if (!Array.isArray(value)) throw invalidOutcome(`${path} must be an array`)
    value.forEach((item, index) => checkItem(item, `${path}[${index}]`))
  }
}

function invalidOutcome(problem: string): Error {
  return new Error(`reduce must return {state} or {error}: ${problem}`)
}
