import { describe, expect, it } from '@jest/globals'
import { decodeCursor, encodeCursor } from '#src/backend/schemas/session-list.ts'
import { mergePages, type Session, type SessionPage } from '#web/console/session-pages.ts'

const REGIONS = ['eu', 'us', 'asia']
/** Newest first. Groups of three sessions share a start time. */
const SESSIONS = Array.from({ length: 40 }, (_, index): Session => ({
  session_id: `${String(99 - index).padStart(8, '0')}-0000-4000-8000-000000000000`,
  user_id: `user-${index}`,
  region: REGIONS[index % 7] ?? 'eu',
  started_at: new Date(1_800_000_000_000 - Math.floor(index / 3)).toISOString(),
  status: 'active',
}))

function listRegion(region: string, cursor: string | undefined, limit: number): SessionPage {
  const afterId = cursor && decodeCursor(cursor)?.sessionId
  const remaining = SESSIONS.slice(SESSIONS.findIndex(({ session_id: id }) => id === afterId) + 1).filter(
    (session) => session.region === region,
  )
  const last = remaining.length > limit ? remaining[limit - 1] : undefined
  return {
    sessions: remaining.slice(0, limit),
    next_cursor:
      last && encodeCursor({ startedAtMs: Date.parse(last.started_at), sessionId: last.session_id }),
  }
}

describe('mergePages', () => {
  it.each([1, 2, 5, 50])(
    '[CON-53] lists every session once and in order if regions return %i per page',
    (limit) => {
      const listed: Session[] = []
      let cursor: string | undefined
      do {
        const after = cursor
        const page = mergePages(
          REGIONS.map((region) => listRegion(region, after, limit)),
          5,
        )
        expect(page.sessions.length).toBeLessThanOrEqual(5)
        listed.push(...page.sessions)
        cursor = page.next_cursor
      } while (cursor !== undefined && listed.length <= SESSIONS.length)
      expect(listed).toEqual(SESSIONS)
    },
  )
})
