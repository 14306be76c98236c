import type { Report } from '../../base/report.ts'
import type { SeedRange } from '../../lab/simulator/campaign.ts'
import { type Envelope, jsonReport } from '../../lab/simulator/report/envelope.ts'
import { text } from '../../platform/config/parsers.ts'
import { version } from '../../platform/version.ts'
import { loadPageRenderer } from '../../platform/http/web-files.ts'
import { type CommandLine, type Flags, UsageError } from '../flags.ts'
import { writeAll } from '../line-sink.ts'
import { EXIT_FAILED, EXIT_OK } from '../terminal.ts'

export const JSON_FLAG = { json: { description: 'the report as JSON' } } satisfies Flags

export const REPORT_FLAGS = {
  ...JSON_FLAG,
  csv: { description: 'one line per round; of many seeds one per seed; cluster: of views over time' },
  html: { placeholder: 'FILE', parse: text, description: 'the report as a page that needs nothing else' },
} satisfies Flags

export const TRACE_FLAG = {
  trace: {
    placeholder: 'FILE',
    parse: text,
    optional: true,
    description: 'every event as a line, to FILE or standard output',
  },
} satisfies Flags

/** Where the report of a run goes, and in which form. */
export interface SimOutput {
  /** On standard output; `none`: it belongs to the trace. */
  readonly report: 'text' | 'json' | 'csv' | 'none'
  /** A file, or '' for standard output. */
  readonly trace?: string
  readonly html?: string
}

type OutputValues = CommandLine<typeof REPORT_FLAGS>['flags'] &
  Partial<CommandLine<typeof TRACE_FLAG>['flags']>

export function simOutput({ json, csv, html, trace }: OutputValues, { seeds }: SeedRange): SimOutput {
  const requested = [json && '--json', csv && '--csv', trace === '' && '--trace'].filter(Boolean)
  if (requested.length > 1)
    throw new UsageError(
      `${requested.join(' and ')}: only one of them can have standard output; --trace also takes a file`,
    )
  if (trace !== undefined && seeds > 1) throw new UsageError('--trace shows one seed; name it with --seed')
  return {
    report: json ? 'json' : csv ? 'csv' : trace === '' ? 'none' : 'text',
    ...(trace !== undefined && { trace }),
    ...(html !== undefined && { html }),
  }
}

export interface ReportForms {
  readonly text: () => string
  readonly csv?: () => string
  readonly html?: (envelope: Envelope) => Report
}

/** Writes the report in the forms that were asked for. Returns the exit status. */
export function writeReport(
  { report, html }: SimOutput,
  unversioned: Omit<Envelope, 'version'>,
  forms: ReportForms,
): number {
  const { level, ...rest } = unversioned
  const envelope: Envelope = { level, version: version(), ...rest }
  if (html !== undefined && forms.html) writeAll(loadPageRenderer().report(forms.html(envelope)), html)
  if (report === 'text') writeAll(forms.text())
  if (report === 'json') writeAll(jsonReport(envelope))
  if (report === 'csv' && forms.csv) writeAll(forms.csv())
  return envelope.ok ? EXIT_OK : EXIT_FAILED
}
