import type { FailureList, RulesFailure } from '../../src/backend/schemas/rules-failure.ts'
import { Copyable } from '../components/controls.tsx'
import { callApi, cluster, token, tokenProblem } from './connection.ts'
import { formatDateTime, strings } from './language.ts'
import { usePolling } from './polling.ts'
import { withQuery } from './route.ts'
import { LoadError, ShortId, Table } from './table.tsx'

const INTERVAL_MS = 15_000
const NO_FAILURES: FailureList = { failures: [], unresponsive_servers: [] }

const labels = strings.matches

/** Each request queries every server, so none is sent until a server's statistics report a failure. */
export function useRulesFailures(matchId = '') {
  const path = withQuery('api/rules-failures', { match_id: matchId })
  const isNeeded = Boolean(cluster.value?.hasRulesFailures) && token.value !== ''
  const load = async () => (isNeeded ? callApi<FailureList>('GET', path) : NO_FAILURES)
  const { data = NO_FAILURES, error } = usePolling(path, load, INTERVAL_MS, `${isNeeded} ${token.value}`)
  return { ...data, error }
}

/** Lists each bug once, with a match in which it occurred. */
export function ClusterFailures({
  failures,
  unresponsive_servers: unresponsive,
  error,
}: ReturnType<typeof useRulesFailures>) {
  if (!cluster.value?.hasRulesFailures) return null
  return (
    <section class="panel stack rules-failures" aria-label={labels.failuresTitle}>
      <div>
        <h2 class="bad">{labels.failuresTitle}</h2>
        <p class="quiet">{labels.failuresHint}</p>
      </div>
      <LoadError error={error} />
      {unresponsive.length > 0 && <p class="warning">{labels.incomplete(unresponsive.join(', '))}</p>}
      {failures.length > 0 && <FailureTable failures={failures} hasLinks />}
      {token.value === '' && (
        <div class="buttons">
          <button onClick={() => (tokenProblem.value = 'missing')}>{labels.showFailures}</button>
        </div>
      )}
    </section>
  )
}

export function MatchFailures({
  id,
  failures,
}: {
  readonly id: string
  readonly failures: readonly RulesFailure[]
}) {
  const url = new URL('.', document.baseURI).href.replace(/\/$/, '')
  return (
    <section class="stack rules-failures" aria-label={labels.failuresTitle}>
      <div>
        <h2 class="bad">{labels.failuresTitle}</h2>
        <FailureTable failures={failures} />
      </div>
      <Copyable
        title={labels.reproduce}
        text={`npx gamemesh matches debug ${id} --url ${url} --token OPERATOR_TOKEN\nnpm test -- failure-${id}.test.mjs`}
      />
    </section>
  )
}

function FailureTable({
  failures,
  hasLinks,
}: {
  readonly failures: readonly RulesFailure[]
  readonly hasLinks?: boolean
}) {
  return (
    <Table
      columns={[...(hasLinks ? labels.matchColumns.slice(0, 2) : []), ...labels.failureColumns]}
      wide={labels.failureColumns.slice(-2)}
      rows={failures.map(({ match_id: id, ...failure }) => ({
        key: failure.bug_id,
        cells: [
          ...(hasLinks ? [<ShortId key="id" id={id} href={`#matches/${id}`} />, failure.queue] : []),
          formatDateTime(failure.failed_at),
          failure.source ?? '-',
          failure.message,
          failure.event,
        ],
      }))}
    />
  )
}
