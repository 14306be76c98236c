import { useSignal } from '@preact/signals'
import { useEffect, useMemo } from 'preact/hooks'
import { parametersOf } from '../../src/lab/simulator/serve/parameters.ts'
import { grouped, percent, short } from '../../src/lab/simulator/report/text.ts'
import type { MessageRun } from './message-run.ts'
import { words } from './words.ts'

/** The report of many broadcasts is too long for the page. */
const MAX_REPORT_CHARS = 100_000
const NONE = '-'
const HASH_DIGITS = 16

/** The figures of the whole run, as far as it has come, also while an earlier moment is shown. */
export function MessageFigures({ run, hasApi }: { readonly run: MessageRun; readonly hasApi: boolean }) {
  void run.frame.value
  const { playback, census, report } = run
  const { rounds, predicted, convergenceMs } = report
  const text = useMemo(() => JSON.stringify(report), [report])
  const hash = useHash(playback.isOver ? text : '')
  const figures: Readonly<Record<keyof typeof words.figure, string>> = {
    coverage: words.of(
      grouped(census.know),
      grouped(playback.nodes),
      percent(census.know / playback.nodes, 1),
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
  const query = parametersOf(playback.options)
  return (
    <section class="panel">
      <h2>{words.figures}</h2>
      <p>{words.figuresOf(short(playback.frontMs, 1))}</p>
      <dl class="list">
        {Object.entries(words.figure).map(([name, title]) => (
          <div key={name}>
            <dt>{title}</dt>
            <dd id={name}>{figures[name as keyof typeof figures]}</dd>
          </div>
        ))}
      </dl>
      <details>
        <summary>{words.report}</summary>
        <pre class="wide" id="report" tabIndex={0}>
          {text.length > MAX_REPORT_CHARS ? words.tooLong : text}
        </pre>
      </details>
      {hasApi && (
        <p>
          {words.byServer} <a href={`api/stats?${query}`}>/api/stats</a>,{' '}
          <a href={`api/topology?${query}`}>/api/topology</a>
        </p>
      )}
    </section>
  )
}

/** The `traceHash` that `gamemesh sim --json` gives for the same run. Browsers hash only on secure pages and this machine. */
function useHash(text: string): string {
  const hash = useSignal(NONE)
  useEffect(() => {
    hash.value = NONE
    if (text === '' || !globalThis.crypto?.subtle) return undefined
    let isCurrent = true
    void crypto.subtle.digest('SHA-256', new TextEncoder().encode(text)).then((digest) => {
      const digits = [...new Uint8Array(digest)].map((byte) => byte.toString(16).padStart(2, '0')).join('')
      if (isCurrent) hash.value = digits.slice(0, HASH_DIGITS)
    })
    return () => {
      isCurrent = false
    }
  }, [text])
  return hash.value
}
