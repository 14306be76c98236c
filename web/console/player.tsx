import type { Stat } from '../../src/base/report.ts'
import { Action } from '../components/controls.tsx'
import { Stats } from '../components/stats.tsx'
import { callApi, cluster } from './connection.ts'
import { formatDateTime, strings } from './language.ts'
import { formatScore, type Score } from './leaderboard.tsx'
import { type Match, MatchDetails, MatchStatus } from './match-details.tsx'
import { findResource, usePolling } from './polling.ts'
import { playerUrl, type Route } from './route.ts'
import type { Session } from './session-pages.ts'
import { listSessions, Pager, SessionStatus } from './sessions.tsx'
import { LoadError, ShortId, Table } from './table.tsx'

const labels = strings.players
const SESSIONS_PER_PAGE = '10'
/** The list is polled rarely, because it costs a store read for each match. */
const MATCH_LIST_INTERVAL_MS = 10_000

interface Profile {
  readonly score?: Score
  readonly metadata?: unknown
  readonly protected_metadata?: unknown
}

interface Ticket {
  readonly status: 'waiting' | 'matched' | 'canceled' | 'timed_out' | 'rejected'
  readonly queue?: string
  readonly match?: Pick<Match, 'match_id' | 'status' | 'teams' | 'left' | 'async'>
}

export function Player({ argument: userId, query }: Route) {
  const cursors = query.getAll('after')
  const cursor = cursors.at(-1) ?? ''
  const { data: player, error } = usePolling(userId, () => loadPlayer(userId))
  const { data: page } = usePolling(JSON.stringify([userId, cursor]), () =>
    listSessions({ user_id: userId, limit: SESSIONS_PER_PAGE, cursor }),
  )
  const chosenId = query.get('session') ?? page?.sessions[0]?.session_id
  const { metadata, protected_metadata: protectedMetadata } = player?.profile ?? {}
  const match = player?.ticket?.match
  const { sessions: columns } = strings
  return (
    <>
      <div>
        <p class="quiet">{labels.player}</p>
        <h1>
          <bdi>{userId}</bdi>
        </h1>
      </div>
      <LoadError error={error} />
      {player && <Stats stats={playerStats(userId, player)} />}
      {page && (
        <div class={chosenId === undefined ? undefined : 'beside player-details'}>
          <section class="panel scrolls" tabIndex={0}>
            <h2>{strings.views.sessions}</h2>
            {page.sessions.length === 0 ? (
              <p class="empty">{labels.noSessions}</p>
            ) : (
              <Table
                layout="compact"
                columns={[columns.session, columns.region, columns.status, columns.started]}
                rows={page.sessions.map((session) => ({
                  key: session.session_id,
                  isChosen: session.session_id === chosenId,
                  cells: [
                    <ShortId
                      key="id"
                      id={session.session_id}
                      href={playerUrl(userId, { session: session.session_id, after: cursors })}
                    />,
                    session.region,
                    <SessionStatus key="status" session={session} />,
                    formatDateTime(session.started_at),
                  ],
                }))}
              />
            )}
            <Pager cursors={cursors} page={page} toUrl={(after) => playerUrl(userId, { after })} />
          </section>
          {chosenId !== undefined && <SessionHistory key={chosenId} id={chosenId} />}
        </div>
      )}
      {/* The ticket's asynchronous match is only one of many, so it belongs in the list. */}
      {match && !match.async && (
        <MatchDetails
          key={match.match_id}
          id={match.match_id}
          title={isPlaying(userId, match) ? labels.currentMatch : labels.lastMatch}
        />
      )}
      {player && <MatchList userId={userId} latest={match} />}
      <Metadata title={labels.metadata} value={metadata} />
      <Metadata title={labels.protectedMetadata} value={protectedMetadata} />
    </>
  )
}

async function loadPlayer(userId: string) {
  const path = `game/players/${encodeURIComponent(userId)}`
  const [{ sessions: active }, profile, ticket] = await Promise.all([
    listSessions({ user_id: userId, status: 'active' }),
    findResource<Profile>(path),
    // Without `keep_alive=false`, this read would keep a disconnected player's ticket in the queue.
    findResource<Ticket>(`${path}/ticket?keep_alive=false`),
  ])
  return { active, profile, ticket }
}

/** A player who left a lobby is in neither `teams` nor `left`. */
function isPlaying(userId: string, { status, teams, left }: NonNullable<Ticket['match']>): boolean {
  return status !== 'ended' && teams.flat().includes(userId) && !left.includes(userId)
}

function playerStats(
  userId: string,
  { active, profile, ticket }: Awaited<ReturnType<typeof loadPlayer>>,
): Stat[] {
  const regions = [...new Set(active.map(({ region }) => region))].join(', ')
  const queue = ticket?.queue ?? ''
  const activity =
    ticket?.match && !ticket.match.async && isPlaying(userId, ticket.match)
      ? { value: ticket.match.status === 'lobby' ? labels.inLobby : labels.inMatch, note: queue }
      : ticket?.status === 'waiting' || (ticket?.status === 'matched' && !ticket.match)
        ? { value: labels.inQueue, note: queue }
        : { value: '-' }
  return [
    { name: labels.activeIn, value: regions || '-' },
    { name: labels.score, value: profile?.score === undefined ? '-' : formatScore(profile.score) },
    { name: labels.matchmaking, ...activity },
  ]
}

/** Reloads at once when the player's latest match starts, fails over or ends. */
function MatchList({ userId, latest }: { readonly userId: string; readonly latest: Ticket['match'] }) {
  const { data, error } = usePolling(
    JSON.stringify([userId, latest?.match_id, latest?.status]),
    () => callApi<{ matches: Match[] }>('GET', `game/players/${encodeURIComponent(userId)}/matches`),
    MATCH_LIST_INTERVAL_MS,
  )
  if (!data?.matches.length) return <LoadError error={error} />
  return (
    <section class="panel scrolls" tabIndex={0}>
      <h2>{labels.matches}</h2>
      <Table
        columns={labels.matchColumns}
        wide={[labels.turn]}
        rows={data.matches.map((match) => ({
          key: match.match_id,
          cells: [
            <ShortId key="id" id={match.match_id} href={`#matches/${match.match_id}`} />,
            <span key="queue">
              {match.queue} {match.async && <span class="quiet">({strings.matches.async})</span>}
            </span>,
            <span key="status">
              <MatchStatus match={match} />
              {match.left.includes(userId) && <span class="quiet"> {strings.matches.left}</span>}
            </span>,
            <Turn key="turn" match={match} userId={userId} />,
            formatDateTime(match.deadline_at),
            formatDateTime(match.started_at),
          ],
        }))}
      />
    </section>
  )
}

/** Highlights the page's own player. */
function Turn({ match: { turn = [] }, userId }: { readonly match: Match; readonly userId: string }) {
  if (turn.length === 0) return <>-</>
  return (
    <div>
      {turn.map((member) => (
        <div key={member} class={member === userId ? 'good' : undefined}>
          <bdi>{member}</bdi>
        </div>
      ))}
    </div>
  )
}

function Metadata({ title, value }: { readonly title: string; readonly value: unknown }) {
  if (value === undefined) return null
  return (
    <section class="panel">
      <h2>{title}</h2>
      <pre tabIndex={0}>{JSON.stringify(value, null, 2)}</pre>
    </section>
  )
}

function SessionHistory({ id }: { readonly id: string }) {
  const path = `game/sessions/${encodeURIComponent(id)}`
  const { data: session, error } = usePolling<Session>(path)
  if (!session) return <LoadError error={error} />
  const { user_id: userId, region, started_at: startedAt, status, relocations = [], epoch = 0 } = session
  const hasAllRelocations = relocations.length >= epoch
  const entries = [
    ...(hasAllRelocations
      ? [{ at: startedAt, text: labels.startedIn(relocations.at(-1)?.from ?? region) }]
      : []),
    ...relocations
      .toReversed()
      .map(({ from, to, relocated_at: at }) => ({ at, text: labels.relocatedBetween(from, to) })),
    ...(status === 'active'
      ? []
      : [{ at: session.exited_at ?? startedAt, text: strings.sessions.statuses[status] ?? status }]),
  ]
  const destinations = (cluster.value?.regions ?? []).filter(
    (one) => one.status === 'available' && !one.isMain && one.region !== region,
  )
  return (
    <section class="panel stack">
      <div>
        <h2>{labels.history}</h2>
        <code class="quiet session-id">{id}</code>
      </div>
      <ol class="events" tabIndex={0}>
        {entries.map(({ at, text }) => (
          <li key={at + text}>
            <time>{formatDateTime(at)}</time>
            <span>{text}</span>
          </li>
        ))}
      </ol>
      {status === 'active' && (
        <div class="buttons">
          {destinations.map(({ region: to }) => (
            <Action key={to} act={() => callApi('POST', `${path}/relocate`, { region: to })}>
              {labels.relocateTo(to)}
            </Action>
          ))}
          <Action
            kind="danger"
            // The Unicode isolate characters prevent a right-to-left user ID from reordering the sentence.
            confirmation={labels.confirmEnd(`\u2068${userId}\u2069`)}
            act={() => callApi('POST', 'game/exit', { session_id: id })}
          >
            {labels.endSession}
          </Action>
        </div>
      )}
    </section>
  )
}
