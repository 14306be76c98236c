import { useSignal } from '@preact/signals'
import type { z } from 'zod'
import type { logPageResponse, matchResponse } from '../../src/backend/schemas/match.ts'
import { formatElapsed } from '../../src/status-text/format.ts'
import { callApi } from './connection.ts'
import { InlineJson } from './json-block.tsx'
import { strings } from './language.ts'
import { usePolling } from './polling.ts'
import { LoadError, Table } from './table.tsx'

/** A page is large, and it is loaded whenever the log grows, so polling only has to repeat a failed request. */
const RETRY_INTERVAL_MS = 15_000

const labels = strings.matches
const pagerLabels = strings.sessions

type LogPage = z.infer<typeof logPageResponse>

interface Props {
  readonly path: string
  readonly match: z.infer<typeof matchResponse>
}

export function MatchLog({ path, match }: Props) {
  // The cursors of all pages up to the requested one, because the API cannot page backward.
  const requested = useSignal<readonly number[]>([0])
  const cursors = requested.value
  const after = cursors.at(-1)
  const load = async () => ({ ...(await callApi<LogPage>('GET', `${path}/log?after=${after}`)), cursors })
  const { data: page, error } = usePolling(path, load, RETRY_INTERVAL_MS, `${after} ${match.log_bytes}`)

  return (
    <section aria-label={labels.log}>
      <h2>{labels.log}</h2>
      {match.log_truncated && <p class="warning">{labels.logTruncated}</p>}
      <LoadError error={error} />
      {page && (
        <Entries key={page.cursors.length} page={page} startedAtMs={Date.parse(match.started_at ?? '')} />
      )}
      {page && (page.has_more || page.cursors.length > 1) && (
        <nav class="pager" aria-label={pagerLabels.pages}>
          <button
            disabled={page.cursors.length === 1}
            onClick={() => (requested.value = page.cursors.slice(0, -1))}
          >
            {pagerLabels.previousPage}
          </button>
          <span>{pagerLabels.page(page.cursors.length)}</span>
          <button
            disabled={!page.has_more}
            onClick={() => (requested.value = [...page.cursors, page.through])}
          >
            {pagerLabels.nextPage}
          </button>
        </nav>
      )}
    </section>
  )
}

function Entries({ page, startedAtMs }: { readonly page: LogPage; readonly startedAtMs: number }) {
  return (
    <div class="scrolls match-log" tabIndex={0}>
      <Table
        columns={[labels.logVersion, labels.logTime, labels.logRecipients, labels.logData]}
        layout="compact"
        wide={[labels.logRecipients, labels.logData]}
        rows={page.entries.map(({ state_version: version, now_ms: nowMs, to, data }, index) => ({
          key: index,
          cells: [
            version,
            formatElapsed(nowMs - startedAtMs),
            <Recipients key="to" userIds={to} />,
            <InlineJson key="data" value={data} />,
          ],
        }))}
      />
    </div>
  )
}

function Recipients({ userIds }: { readonly userIds: readonly string[] | undefined }) {
  if (!userIds?.length) return <span class="quiet">{userIds ? labels.nobody : labels.everyone}</span>
  return (
    <>
      {userIds.map((userId) => (
        <div key={userId}>
          <bdi>{userId}</bdi>
        </div>
      ))}
    </>
  )
}
