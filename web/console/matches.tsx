import type { QueueList } from '../../src/backend/schemas/queue.ts'
import { readField } from '../components/form-fields.ts'
import { isWindows } from '../components/platform.ts'
import { formatTime, strings } from './language.ts'
import { MatchDetails, MatchStatus } from './match-details.tsx'
import { usePolling } from './polling.ts'
import { ClusterFailures, useRulesFailures } from './rules-failures.tsx'
import { LoadError, ShortId, Table } from './table.tsx'

const labels = strings.matches
const QUEUES = '{"duel": {"teams": 2, "team_size": 1}}'
const EXAMPLE = isWindows ? QUEUES : `echo '${QUEUES}' > queues.json\nexport MATCH_QUEUES=$PWD/queues.json`

/** Shows the match whose ID is `argument`, or the queues and recent matches if there is no ID. */
export function Matches({ argument }: { readonly argument: string }) {
  if (argument === '') return <Queues />
  return (
    <>
      <h1>{labels.match}</h1>
      <MatchSearch id={argument} />
      <MatchDetails key={argument} id={argument} />
    </>
  )
}

function Queues() {
  const { data, error } = usePolling<QueueList>('api/queues')
  const rules = useRulesFailures()
  if (!data) return <LoadError error={error} />
  const unresponsive = data.unresponsive_servers.map(serverName).join(', ')
  const waiting = data.queues.reduce((sum, queue) => sum + (queue.waiting ?? 0), 0)
  const warning = unresponsive && <p class="warning">{labels.incomplete(unresponsive)}</p>
  if (data.queues.length === 0)
    return (
      <section class="panel stack">
        <h1>{labels.off}</h1>
        <p>{labels.offHint}</p>
        <pre tabIndex={0}>{EXAMPLE}</pre>
        {warning}
      </section>
    )
  return (
    <>
      <h1>
        {data.queues.some((queue) => queue.waiting === null) ? labels.noMatcher : labels.waiting(waiting)}
      </h1>
      {warning}
      <LoadError error={error} />
      <ClusterFailures {...rules} />
      <section class="panel scrolls" tabIndex={0}>
        <h2>{labels.queuesTitle}</h2>
        <Table
          columns={labels.queueColumns}
          wide={labels.queueColumns.slice(-1)}
          rows={data.queues.map((queue) => ({
            key: queue.queue,
            cells: [
              queue.queue,
              queue.waiting ?? '-',
              formatWait(queue.oldest_wait_ms),
              queue.matched,
              formatWait(queue.mean_wait_ms),
              formatWait(queue.max_wait_ms),
              queue.timed_out,
              queue.voided_matches,
              queue.async ? labels.async : (labels.mode[queue.mode] ?? queue.mode),
              queue.matcher ? serverName(queue.matcher) : '-',
            ],
          }))}
        />
        <p class="quiet">{labels.windowHint(data.window_seconds / 60)}</p>
      </section>
      <MatchSearch id="" />
      <section class="panel scrolls" tabIndex={0}>
        <h2>{labels.recentTitle}</h2>
        {data.recent_matches.length === 0 ? (
          <p class="empty">{labels.noMatches}</p>
        ) : (
          <Table
            columns={labels.matchColumns}
            rows={data.recent_matches.map((match) => ({
              key: match.match_id,
              cells: [
                <ShortId key="id" id={match.match_id} href={`#matches/${match.match_id}`} />,
                match.queue,
                <MatchStatus
                  key="status"
                  match={match}
                  hasFailed={rules.failures.some(({ match_id: id }) => id === match.match_id)}
                />,
                match.region,
                match.players,
                formatTime(Date.parse(match.started_at)),
              ],
            }))}
          />
        )}
      </section>
    </>
  )
}

function MatchSearch({ id }: { readonly id: string }) {
  return (
    <form
      class="fields search"
      onSubmit={(event) => {
        event.preventDefault()
        location.hash = `matches/${encodeURIComponent(readField(event.currentTarget, 'id').trim())}`
      }}
    >
      <input
        key={id}
        name="id"
        type="search"
        placeholder={labels.matchId}
        aria-label={labels.matchId}
        defaultValue={id}
      />
      <button class="main">{strings.sessions.find}</button>
    </form>
  )
}

function serverName({ name, region }: QueueList['unresponsive_servers'][number]): string {
  return region === undefined ? name : `${region} (${name})`
}

function formatWait(ms: number | null): string {
  return ms === null ? '-' : labels.duration(ms)
}
