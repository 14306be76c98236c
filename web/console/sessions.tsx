import { readField } from '../components/form-fields.ts'
import { callApi, cluster } from './connection.ts'
import { formatDateTime, strings } from './language.ts'
import { findResource, usePolling } from './polling.ts'
import { playerUrl, type Route, withQuery } from './route.ts'
import { mergePages, PAGE_SIZE, type Session, type SessionPage } from './session-pages.ts'
import { LoadError, ShortId, Table } from './table.tsx'

const labels = strings.sessions
/** The refresh interval. On a busy cluster, faster refreshes would move rows while the user tries to click them. */
const REFRESH_MS = 10_000
const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i

interface Filters {
  readonly user: string
  readonly region: string
  readonly status: string
}

/**
 * The Sessions page. Its filters match the store's two indexes: all sessions by user, and active sessions by region.
 */
export function Sessions({ argument, query }: Route) {
  const user = query.get('user') ?? argument
  const region = user === '' ? (query.get('region') ?? '') : ''
  const status = user === '' ? '' : (query.get('status') ?? '')
  const filters = { user, region, status }
  const cursors = query.getAll('after')
  const cursor = cursors.at(-1) ?? ''
  const { data: page, error } = usePolling(
    JSON.stringify([filters, cursor]),
    () => loadPage(filters, cursor),
    REFRESH_MS,
  )
  const applyFilters = (form: HTMLFormElement) => {
    const typedUser = readField(form, 'user')
    location.hash = withQuery('#sessions', {
      user: typedUser,
      ...(typedUser === '' ? { region: readField(form, 'region') } : { status: readField(form, 'status') }),
    })
  }
  return (
    <>
      <div>
        <h1>{strings.views.sessions}</h1>
        <p class="quiet">{user === '' ? labels.activeHint : labels.userHint}</p>
      </div>
      <form
        class="fields search"
        onSubmit={(event) => {
          event.preventDefault()
          applyFilters(event.currentTarget)
        }}
      >
        <input
          key={user}
          name="user"
          type="search"
          placeholder={labels.placeholder}
          aria-label={labels.placeholder}
          defaultValue={user}
        />
        <button class="main">{labels.find}</button>
        <select
          name="region"
          aria-label={labels.region}
          value={region}
          disabled={user !== ''}
          onChange={({ currentTarget }) => currentTarget.form?.requestSubmit()}
        >
          <option value="">{labels.allRegions}</option>
          {[...new Set([...regionNames(), region])].filter(Boolean).map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
        <select
          name="status"
          aria-label={labels.status}
          value={status}
          disabled={user === ''}
          onChange={({ currentTarget }) => currentTarget.form?.requestSubmit()}
        >
          <option value="">{user === '' ? labels.activeOnly : labels.anyStatus}</option>
          {Object.entries(labels.statuses).map(([value, name]) => (
            <option key={value} value={value}>
              {name}
            </option>
          ))}
        </select>
        {user + region !== '' && <a href="#sessions">{labels.clearFilters}</a>}
      </form>
      <LoadError error={error} />
      {page && (
        <div class="panel scrolls" tabIndex={0}>
          {page.sessions.length === 0 ? (
            <p class="empty">{user + region + cursor === '' ? labels.noActiveSessions : labels.noResults}</p>
          ) : (
            <Table
              layout="compact"
              wide={[labels.user]}
              optional={[labels.session, labels.ended, ...(user === '' ? [labels.status] : [])]}
              columns={[
                labels.user,
                labels.region,
                labels.status,
                labels.session,
                labels.started,
                ...(user === '' ? [] : [labels.ended]),
              ]}
              rows={page.sessions.map((session) => ({
                key: session.session_id,
                cells: [
                  <a key="user" href={playerUrl(session.user_id)}>
                    <bdi>{session.user_id}</bdi>
                  </a>,
                  session.region,
                  <SessionStatus key="status" session={session} />,
                  <ShortId
                    key="id"
                    id={session.session_id}
                    href={playerUrl(session.user_id, { session: session.session_id })}
                  />,
                  formatDateTime(session.started_at),
                  ...(user === '' ? [] : [formatDateTime(session.exited_at)]),
                ],
              }))}
            />
          )}
          <Pager
            cursors={cursors}
            page={page}
            toUrl={(after) => withQuery('#sessions', { ...filters, after })}
          />
        </div>
      )}
    </>
  )
}

export function SessionStatus({ session: { status } }: { readonly session: Session }) {
  return <span class={status === 'active' ? 'good' : 'quiet'}>{labels.statuses[status] ?? status}</span>
}

interface PagerProps {
  /**
   * The cursors of all pages up to the current page. They are kept in the URL, because the API cannot page backward.
   */
  readonly cursors: readonly string[]
  readonly page: SessionPage
  readonly toUrl: (cursors: readonly string[]) => string
}

export function Pager({ cursors, page: { next_cursor: next }, toUrl }: PagerProps) {
  if (cursors.length === 0 && !next) return null
  return (
    <nav
      class="pager"
      aria-label={labels.pages}
      onClick={({ target }) => target instanceof HTMLAnchorElement && scrollTo(0, 0)}
    >
      {cursors.length > 0 && <a href={toUrl(cursors.slice(0, -1))}>{labels.previousPage}</a>}
      <span>{labels.page(cursors.length + 1)}</span>
      {next && <a href={toUrl([...cursors, next])}>{labels.nextPage}</a>}
    </nav>
  )
}

export function listSessions(parameters: Readonly<Record<string, string>>): Promise<SessionPage> {
  return callApi('GET', withQuery('game/sessions', { limit: String(PAGE_SIZE), ...parameters }))
}

/**
 * Lists the regions. The main server's region is included, because it hosts sessions when no other region is available.
 */
function regionNames(): string[] {
  const { regions = [], servers = [] } = cluster.value ?? {}
  return [...new Set([...regions, ...servers].flatMap(({ region }) => region ?? []))].sort()
}

async function loadPage({ user, region, status }: Filters, cursor: string): Promise<SessionPage> {
  if (user === '') {
    const names = region === '' ? regionNames() : [region]
    return mergePages(
      await Promise.all(names.map((name) => listSessions({ region: name, status: 'active', cursor }))),
    )
  }
  const page = await listSessions({ user_id: user, status, cursor })
  // User IDs can also be UUIDs, so treat the input as a session ID only if no user matches.
  if (page.sessions.length > 0 || cursor !== '' || !UUID.test(user)) return page
  const session = await findResource<Session>(`game/sessions/${user}`)
  return session && (status === '' || status === session.status) ? { sessions: [session] } : page
}
