import type { BenchOptions } from './options.ts'

export interface PartContext extends Omit<BenchOptions, 'parts' | 'json'> {
  /** A temporary directory for data and logs. */
  readonly directory: string
}

export interface PartResult {
  readonly markdown: string
  /** Written to the `--json` file under the part's name. */
  readonly json: object
  /** Merged into the top level of the `--json` file. */
  readonly topLevelJson?: object
  readonly meetsTargets: boolean
}

/** A benchmark that `--only` can select. */
export type Part = (context: PartContext) => Promise<PartResult>
