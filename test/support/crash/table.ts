import { VIOLATION_KINDS, type ViolationKind } from './history.ts'
import type { RoundReport } from './campaign.ts'

const HARMED_WIDTH = 40
const NUMBER_WIDTH = 14

export function tableHead(): string {
  return row('round', 'harmed', ['acknowledged', 'unanswered', ...VIOLATION_KINDS])
}

/** Formats one line for the round, followed by one line per violation. */
export function tableRow({ round, harmed, acknowledged, unanswered, violations }: RoundReport): string {
  const counts = VIOLATION_KINDS.map(
    (kind) => violations.filter((violation) => violation.kind === kind).length,
  )
  const line = row(
    String(round),
    harmed.join(' + '),
    [acknowledged, unanswered.length, ...counts].map(String),
  )
  return [line, ...violations.map(({ kind, userId, what }) => `       ${kind}: ${userId}: ${what}`)].join(
    '\n',
  )
}

/** Formats the totals, followed by the start counts and the reasons why calls got no response. */
export function totals(reports: readonly RoundReport[]): string {
  const sum = (of: (report: RoundReport) => number) =>
    reports.reduce((total, report) => total + of(report), 0)
  const describeViolations = (kind: ViolationKind) =>
    sum(({ violations }) => violations.filter((violation) => violation.kind === kind).length)
  const counts = [
    sum(({ acknowledged }) => acknowledged),
    sum(({ unanswered }) => unanswered.length),
    ...VIOLATION_KINDS.map(describeViolations),
  ]
  const reasons = Map.groupBy(
    reports.flatMap(({ unanswered }) => unanswered),
    (reason) => reason,
  )
  const errors = [...reasons].map(([reason, calls]) => `${calls.length} ${reason}`).join(', ')
  const starts = `${sum((report) => report.starts)} starts; without an answer: ${errors || 'none'}`
  return `${row('all', '', counts.map(String))}\n${starts}`
}

function row(round: string, harmed: string, numbers: readonly string[]): string {
  const cells = numbers.map((number) => number.padStart(NUMBER_WIDTH))
  return `${round.padStart(5)}  ${harmed.padEnd(HARMED_WIDTH)}${cells.join('')}`
}
