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

interface Field {
  readonly expected: string
  readonly isValid: (value: unknown) => boolean
  readonly isRequired?: true
}

const ANY_VALUE: Field = { expected: 'a JSON value', isValid: () => true }
const USER_IDS: Field = { expected: 'an array of user IDs', isValid: isUserIdList }

const OUTCOME_FIELDS: Record<keyof Outcome, Field> = {
  state: { ...ANY_VALUE, isRequired: true },
  timerAtMs: { expected: 'a number or null', isValid: (value) => value === null || Number.isFinite(value) },
  remove: USER_IDS,
  backfill: { expected: 'true or false', isValid: (value) => typeof value === 'boolean' },
  log: { expected: 'an array of objects', isValid: (value) => Array.isArray(value) && value.every(isObject) },
  turn: USER_IDS,
  summary: ANY_VALUE,
  task: ANY_VALUE,
}

const LOG_ENTRY_FIELDS: Record<keyof RulesLogEntry, Field> = {
  data: { ...ANY_VALUE, isRequired: true },
  to: USER_IDS,
}

/** A misspelled field is an error. A log entry with a misspelled `to` would otherwise reach every player. */
export function checkOutcome(returned: object): Outcome {
  checkFields(returned, OUTCOME_FIELDS, '')

  const outcome = returned as Outcome
  outcome.log?.forEach((entry, index) => checkFields(entry, LOG_ENTRY_FIELDS, `log[${index}].`))
  return outcome
}

/** `callRules` adds `drawCount`, which says how often the event has called `random`. */
export function checkRejection({ error, reject, drawCount }: Readonly<Record<string, unknown>>) {
  if (typeof error !== 'string') throw invalidOutcome('error must be a string')
  if (reject !== undefined && !isUserIdList(reject))
    throw invalidOutcome(`reject must be ${USER_IDS.expected}`)
  return { error, reject, hasDrawn: drawCount !== 0 }
}

function checkFields(object: object, fields: Readonly<Record<string, Field>>, prefix: string): void {
  const unknown = Object.keys(object).find((name) => !Object.hasOwn(fields, name))
  if (unknown !== undefined) throw invalidOutcome(`${JSON.stringify(prefix + unknown)} is not a known field`)

  for (const [name, { expected, isValid, isRequired }] of Object.entries(fields)) {
    const value: unknown = Reflect.get(object, name)
    if (value === undefined && isRequired)
      throw invalidOutcome(`${prefix}${name} is required, and must be ${expected}`)
    if (value !== undefined && !isValid(value)) throw invalidOutcome(`${prefix}${name} must be ${expected}`)
  }
}

function isUserIdList(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string')
}

function invalidOutcome(problem: string): Error {
  return new Error(`reduce must return {state} or {error}: ${problem}`)
}
