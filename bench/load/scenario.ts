/** One row of the benchmark's table. */
export interface Check {
  readonly name: string
  readonly result: string
  /** Omitted for a figure that is only reported. */
  readonly target?: { readonly description: string; readonly isMet: boolean }
}

/** Scores per second through a fault. Both arrays start at the same second. */
export interface Timeline {
  readonly title: string
  readonly sent: readonly number[]
  readonly saved: readonly number[]
  /** The seconds at which the fault starts and ends. */
  readonly fault: readonly [number, number]
}

export interface Outcome {
  readonly checks: readonly Check[]
  readonly timeline?: Timeline
}

/** `directory` is a temporary directory for data and logs. */
export type Scenario = (directory: string) => Promise<Outcome>

export function report(name: string, value: number, unit = ''): Check {
  return { name, result: formatValue(value, unit) }
}

export function atMost(name: string, value: number, limit: number, unit = ''): Check {
  const description = limit === 0 ? 'None' : `At most ${formatValue(limit, unit)}`
  return { ...report(name, value, unit), target: { description, isMet: value <= limit } }
}

/** For a limit that is set just above the worst recorded result. Never use it for lost data or lost turns. */
export function regressionLimit(name: string, value: number, limit: number, unit = ''): Check {
  const description = `Regression limit: ${formatValue(limit, unit)}`
  return { ...report(name, value, unit), target: { description, isMet: value <= limit } }
}

export function atLeast(name: string, value: number, limit: number, unit = ''): Check {
  const description = `At least ${formatValue(limit, unit)}`
  return { ...report(name, value, unit), target: { description, isMet: value >= limit } }
}

export function meetsTargets(checks: readonly Check[]): boolean {
  return checks.every(({ target }) => target?.isMet ?? true)
}

export function formatChecks(checks: readonly Check[]): string {
  return ['| Measure | Result | Target |', '|---|---|---|', ...checks.map(formatRow)].join('\n')
}

export function formatRow({ name, result, target }: Check): string {
  return `| ${name} | ${result} | ${target?.description ?? ''}${target?.isMet === false ? ': **missed**' : ''} |`
}

export function formatValue(value: number, unit: string): string {
  if (value === Infinity) return 'never'
  const maximumFractionDigits = value < 10 ? 2 : value < 100 ? 1 : 0
  return value.toLocaleString('en-US', { maximumFractionDigits }) + unit
}
