export const PAGE_SIZE = 50

export interface Session {
  readonly session_id: string
  readonly user_id: string
  readonly region: string
  readonly started_at: string
  readonly status: 'active' | 'exited' | 'expired'
  readonly exited_at?: string
  /** The total number of relocations. The `relocations` list contains only the most recent relocations. */
  readonly epoch?: number
  readonly relocations?: readonly {
    readonly from: string
    readonly to: string
    readonly relocated_at: string
  }[]
}

export interface SessionPage {
  readonly sessions: readonly Session[]
  readonly next_cursor?: string | undefined
}

/**
 * The length of a position. A position is a decoded cursor (see `encodeCursor`), padded to this length so that
 * positions can be compared as strings.
 */
const POSITION_LENGTH = 52
const toPosition = (session: Session) =>
  `${Date.parse(session.started_at)}.${session.session_id}`.padStart(POSITION_LENGTH, '0')
const decodeCursor = (cursor: string) =>
  atob(cursor.replaceAll('-', '+').replaceAll('_', '/')).padStart(POSITION_LENGTH, '0')
const encodeCursor = (position: string) =>
  btoa(position.replace(/^0+(?=\d)/, ''))
    .replaceAll('+', '-')
    .replaceAll('/', '_')
    .replaceAll('=', '')

/**
 * Merges one page from each region into a single page, newest first. A cursor is a position in time, so the
 * merged page's cursor works in every region.
 */
export function mergePages(pages: readonly SessionPage[], size = PAGE_SIZE): SessionPage {
  // A region can return fewer sessions than requested. Its next page may then contain sessions that belong before
  // sessions from other regions. To keep the order correct, the merged page ends at the newest of the regions' cursors.
  const end = pages
    .flatMap(({ next_cursor: cursor }) => (cursor ? [decodeCursor(cursor)] : []))
    .sort()
    .at(-1)
  // A session can appear in two regions if it relocates between the requests.
  const byPosition = new Map(pages.flatMap(({ sessions }) => sessions.map((one) => [toPosition(one), one])))
  const entries = [...byPosition]
    .filter(([position]) => end === undefined || position >= end)
    .sort(([a], [b]) => (a < b ? 1 : -1))
  const last = entries.length > size ? entries[size - 1]?.[0] : end
  return {
    sessions: entries.slice(0, size).map(([, session]) => session),
    next_cursor: last && encodeCursor(last),
  }
}
