import { useSignal } from '@preact/signals'
import { useEffect, useMemo } from 'preact/hooks'
import { toParameters } from '../../src/lab/simulator/serve/parameters.ts'
import { grouped, percent, short } from '../../src/lab/simulator/report/format.ts'
import type { MessageRun } from './message-run.ts'
import { strings } from './strings.ts'

/** The report of many broadcasts is too long for the page. */
const MAX_REPORT_CHARS = 100_000
const NONE = '-'
const HASH_DIGITS = 16

/** The figures of the whole run, as far as it has come, also while an earlier moment is shown. */
export function MessageStats({ run, hasApi }: { readonly run: MessageRun; readonly hasApi: boolean }) {
  void run.frame.value
  const { playback, counts, report } = run
  const { rounds, predicted, convergenceMs } = report
  const json = useMemo(() => JSON.stringify(report), [report])
  const hash = useHash(playback.isOver ? json : '')
  const figures: Readonly<Record<keyof typeof strings.figure, string>> = {
    coverage: strings.of(
      grouped(counts.know),
      grouped(playback.nodes),
      percent(counts.know / playback.nodes, 1),
    ),
    convergence: convergenceMs === null ? NONE : `${short(convergenceMs, 1)} ms`,
    rounds: rounds === null ? NONE : short(rounds, 1),
    predicted: predicted === null ? NONE : `${short(predicted.rounds, 1)} (${predicted.formula})`,
    round: `${short(report.roundMs, 1)} ms`,
    messages: grouped(report.totalMessages),
    dropped: grouped(report.droppedMessages),
    duplicates: grouped(report.duplicates),
    hops: short(report.averageHops),
    hash,
  }
  const query = toParameters(playback.options)
  return (
    <section class="panel">
      <h2>{strings.figures}</h2>
      <p>{strings.figuresCaption(short(playback.frontMs, 1))}</p>
      <dl class="list">
        {Object.entries(strings.figure).map(([name, title]) => (
          <div key={name}>
            <dt>{title}</dt>
            <dd id={name}>{figures[name as keyof typeof figures]}</dd>
          </div>
        ))}
      </dl>
      <details>
        <summary>{strings.report}</summary>
        <pre class="wide" id="report" tabIndex={0}>
          {json.length > MAX_REPORT_CHARS ? strings.tooLong : json}
        </pre>
      </details>
      {hasApi && (
        <p>
          {strings.byServer} <a href={`api/stats?${query}`}>/api/stats</a>,{' '}
          <a href={`api/topology?${query}`}>/api/topology</a>
        </p>
      )}
    </section>
  )
}

/** The `traceHash` that `gamemesh sim --json` gives for the same run. Browsers hash only on secure pages and this machine. */
function useHash(json: string): string {
  const hash = useSignal(NONE)
  useEffect(() => {
    hash.value = NONE
    if (json === '' || !globalThis.crypto?.subtle) return undefined
    let isCurrent = true
    void crypto.subtle.digest('SHA-256', new TextEncoder().encode(json)).then((digest) => {
      const digits = [...new Uint8Array(digest)].map((byte) => byte.toString(16).padStart(2, '0')).join('')
      if (isCurrent) hash.value = digits.slice(0, HASH_DIGITS)
    })
    return () => {
      isCurrent = false
    }
  }, [json])
  return hash.value
}
