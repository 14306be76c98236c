import { z } from 'zod'
import { DEFAULT_PAGE_SIZE, encodeCursor, MAX_PAGE_SIZE } from '../../backend/schemas/session-list.ts'
import { RegionNotFoundError } from '../../backend/regions/errors.ts'
import { CommandError, EXIT_NOT_FOUND, EXIT_UNAUTHORIZED, printable } from '../terminal.ts'
import { callApi, listRegions, type Target } from './http.ts'

/** Keeps unknown fields, so that `--json` prints everything that the server sends. */
export const session = z.looseObject({
  session_id: z.string(),
  user_id: z.string(),
  region: z.string(),
  started_at: z.iso.datetime(),
  status: z.string(),
  exited_at: z.string().optional(),
})

export type ListedSession = z.infer<typeof session>

const sessionPage = z.object({ sessions: z.array(session), next_cursor: z.string().optional() })

export interface SessionSearch {
  readonly user: string | undefined
  readonly region: string | undefined
  /** The status filter. Statuses other than `active` require `user`. */
  readonly status: string | undefined
  readonly limit: number
  readonly cursor: string | undefined
}

/**
 * The maximum number of requests per search. `--limit` is not enough to bound the search, because the API can return
 * empty pages.
 */
const MAX_PAGES = 1_000

/**
 * Returns matching sessions, newest first. The API lists sessions for only one user or region at a time, so a search
 * across regions merges several lists. All lists have the same sort order, so they can share one cursor.
 */
export async function searchSessions(
  target: Target,
  search: SessionSearch,
): Promise<z.infer<typeof sessionPage>> {
  const { user, region, status, limit } = search
  const queries =
    user === undefined
      ? (await regionsToSearch(target, region)).map((name) => ({ region: name, status: 'active' }))
      : [{ user_id: user, ...(status !== undefined && { status }) }]
  // A session that relocates during the search can appear in two regions.
  const byId = new Map<string, ListedSession>()
  for (const query of queries)
    for (const found of await readPages(target, query, search)) byId.set(found.session_id, found)
  if (byId.size === 0 && region !== undefined) await assertKnownRegion(target, region)
  const sessions = [...byId.values()].toSorted(newestFirst).slice(0, limit)
  const last = byId.size > limit ? sessions.at(-1) : undefined
  if (!last) return { sessions }
  return {
    sessions,
    next_cursor: encodeCursor({ startedAtMs: Date.parse(last.started_at), sessionId: last.session_id }),
  }
}

async function regionsToSearch(target: Target, region: string | undefined): Promise<string[]> {
  if (region !== undefined) return [region]
  const regions = await listRegions(target)
  return regions.filter(({ active_sessions }) => active_sessions > 0).map((found) => found.region)
}

/**
 * Reads pages until more than `limit` sessions match or the list ends. The extra session shows that there is another
 * page.
 */
async function readPages(
  target: Target,
  query: Readonly<Record<string, string>>,
  { region, limit, cursor: firstCursor }: SessionSearch,
): Promise<ListedSession[]> {
  const pageSize = String(Math.min(Math.max(limit + 1, DEFAULT_PAGE_SIZE), MAX_PAGE_SIZE))
  const matches: ListedSession[] = []
  let cursor = firstCursor
  for (let pages = 0; pages < MAX_PAGES; pages++) {
    const parameters = new URLSearchParams({
      ...query,
      limit: pageSize,
      ...(cursor !== undefined && { cursor }),
    })
    const page = await callApi(target, { path: `/game/sessions?${parameters.toString()}` }, sessionPage)
    matches.push(...page.sessions.filter((found) => region === undefined || found.region === region))
    cursor = page.next_cursor
    if (cursor === undefined || matches.length > limit) return matches
  }
  throw new CommandError(
    `the search did not finish within ${MAX_PAGES} pages; lower --limit or change the filters`,
  )
}

/**
 * Rejects an unknown region. The API would return an empty list, so a typo would look like a region without players.
 */
async function assertKnownRegion(target: Target, region: string): Promise<void> {
  const regions = await listRegions(target).catch((error: unknown) => {
    // A game server's token can list sessions but not regions.
    if (error instanceof CommandError && error.status === EXIT_UNAUTHORIZED) return undefined
    throw error
  })
  const names = regions?.map((known) => known.region)
  if (names && !names.includes(region))
    throw new CommandError(printable(new RegionNotFoundError(region, names).message), EXIT_NOT_FOUND)
}

function newestFirst(a: ListedSession, b: ListedSession): number {
  return Date.parse(b.started_at) - Date.parse(a.started_at) || (a.session_id < b.session_id ? 1 : -1)
}
