import { formatValidity } from '#src/lab/maelstrom/bench/report/run-text.ts'
import type { CheckedExample } from './example.ts'
import { kafkaExamples } from './kafka-examples.ts'
import { simpleExamples } from './simple-examples.ts'
import { txnExamples } from './txn-examples.ts'

/** Runs each checker on example histories. The examples show what the checker rejects and what it accepts. */
export function checkExamples(): CheckedExample[] {
  return [...simpleExamples(), ...kafkaExamples(), ...txnExamples()]
}

export function isAsExpected({
  expected,
  found,
  expectedAnomalies,
  foundAnomalies,
}: CheckedExample): boolean {
  const [expectedList, foundList] = [expectedAnomalies, foundAnomalies].map((anomalies) =>
    anomalies.toSorted().join(' '),
  )
  return expected === found && expectedList === foundList
}

export function examplesTable(examples: readonly CheckedExample[]): string {
  const checkers = [...new Set(examples.map(({ checker }) => checker))]
  const blocks = checkers.map((checker) => {
    const checkerExamples = examples.filter((one) => one.checker === checker)
    const failing = checkerExamples.filter(({ expected }) => expected === false).length
    return [
      `${checker}: ${checkerExamples.length} histories, ${failing} of which must fail`,
      ...checkerExamples.map(line),
    ].join('\n')
  })
  const wrong = examples.filter((one) => !isAsExpected(one)).length
  const summary = wrong === 0 ? 'every verdict is correct' : `${wrong} verdicts are WRONG`
  return `${blocks.join('\n\n')}\n\n${examples.length} histories: ${summary}\n`
}

function line(one: CheckedExample): string {
  const mark = isAsExpected(one) ? 'ok   ' : 'WRONG'
  const details = one.why.length > 0 ? one.why.join('; ') : one.foundAnomalies.join(', ')
  return `  ${mark} ${one.name.padEnd(62)} ${formatValidity(one.found)}${details && `: ${details}`}`
}
