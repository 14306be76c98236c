import { isInteger } from '../../../../base/exact-json.ts'
import type { Run } from './replicated-logs.ts'
import { readList } from '../../node/call.ts'
import type { Body } from '../../protocol/messages.ts'
import type { Absence } from './hubs.ts'

// What the nodes send each other. Readers return undefined for malformed messages.

export type Flush = NonNullable<ReturnType<typeof readFlush>>
export type Batch = NonNullable<ReturnType<typeof readBatch>>
export type Sync = NonNullable<ReturnType<typeof readSync>>
export type Delta = NonNullable<ReturnType<typeof readDelta>>

/** From a node with news to the hub of the period. */
export function readFlush(body: Body) {
  const runs = readRuns(body['runs'])
  const absent = readAbsences(body['absent'])
  return runs && absent && { runs, absent, period: readNumber(body['period']) }
}

/** From the hub to all nodes. `late`: how late the last flush of the period was. */
export function readBatch(body: Body) {
  const runs = readRuns(body['runs'])
  const frontier = readFrontier(body['frontier'])
  const absent = readAbsences(body['absent'])
  return runs && frontier && absent && { runs, frontier, absent, late: readNumber(body['late']) }
}

/** From a node that asks for what it lacks. */
export function readSync(body: Body) {
  const runs = readRuns(body['runs'])
  const frontier = readFrontier(body['frontier'])
  return runs && frontier && { runs, frontier }
}

/** What another node lacked. The frontier is left out where no answer is wanted. */
export function readDelta(body: Body) {
  const runs = readRuns(body['runs'])
  const frontier = readFrontier(body['frontier'])
  return runs && (frontier || body['frontier'] === undefined) ? { runs, frontier } : undefined
}

/** An entry of a run is any JSON. */
export function readRuns(value: unknown): Array<Run<unknown>> | undefined {
  return readList(value, isRun)
}

export function readFrontier(value: unknown): number[] | undefined {
  return readList(value, isCount)
}

/** Left out if there are none. */
export function readAbsences(value: unknown): Absence[] | undefined {
  return value === undefined ? [] : readList(value, isAbsence)
}

export function readNumber(value: unknown): number | undefined {
  return typeof value === 'number' ? value : undefined
}

function isRun(value: unknown): value is Run<unknown> {
  if (!Array.isArray(value) || value.length !== 3) return false
  return isCount(value[0]) && isCount(value[1]) && Array.isArray(value[2])
}

function isCount(value: unknown): value is number {
  return isInteger(value) && value >= 0
}

function isAbsence(value: unknown): value is Absence {
  return Array.isArray(value) && value.length === 2 && value.every(isInteger)
}
