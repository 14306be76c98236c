import { describe, expect, it } from '@jest/globals'
import { MAX_USER_ID_LENGTH } from '#src/backend/sessions/session.ts'
import type { Servers } from '../contract-servers.ts'

/**
 * These are suffixes, because each run needs unique users. Adjacent entries differ in ways that stores tend to
 * normalize.
 */
const ENDINGS: readonly string[] = [
  'a',
  'A',
  'a ',
  ' a',
  'a\u0000',
  'a\u0000b',
  'ab',
  'a\u0000\u0000',
  'a\u0001',
  'a\u007f',
  "'; DROP TABLE sessions; --",
  '"quoted"',
  '\\"',
  '{"user_id":"x"}',
  '/../..',
  '%00',
  'a|b:c,d',
  '\r\n\t',
  '\u00e9',
  'e\u0301',
  '\ufeff',
  '\uffff',
  '\ufffd',
  '\u202eabc',
  '\u0441\u0435\u0441\u0441\u0438\u044f',
  '\u{10ffff}',
  '\u{1f469}\u200d\u{1f680}',
]

/** Pads `text` to the maximum length of a user ID. `filling` must be one character. */
function padToLimit(text: string, filling: string): string {
  return text + filling.repeat(MAX_USER_ID_LENGTH - text.length)
}

export function stringRules(servers: () => Servers): void {
  describe('strings', () => {
    it('[HTTP-2] every well-formed user ID is stored exactly and identifies a distinct user', async () => {
      const { first, second, command, runtime } = servers()
      const tag = runtime.newId().slice(0, 8)
      const users = [
        ...ENDINGS.map((ending) => tag + ending),
        ...ENDINGS.map((ending) => ending + tag),
        padToLimit(tag, '\u{1f600}'),
        padToLimit(tag, '\u4e16'),
        padToLimit(tag, '\u0000'),
      ]
      const starts = users.map((userId) => command({ userId }))
      const results = await Promise.all(starts.map((start) => first.start(start)))
      for (const [index, start] of starts.entries()) {
        const result = results[index]
        expect(result).toMatchObject({ outcome: 'created', session: { userId: start.userId } })
        expect(await second.find(start.sessionId)).toEqual(result?.session)
        expect(await second.userSessions(start.userId)).toEqual([result?.session])
      }
      for (const start of starts) {
        const ended = await second.exit(start.sessionId, start.nowMs + 1)
        expect(ended?.session.userId).toBe(start.userId)
      }
    })

    it('[HTTP-2] user IDs that are special names in JavaScript work like any others', async () => {
      const { first, command } = servers()
      for (const userId of ['__proto__', 'constructor', 'toString', 'undefined', 'null', '0']) {
        const start = command({ userId })
        const { session } = await first.start(start)
        expect(session.userId).toBe(userId)
        expect(await first.exit(session.sessionId, start.nowMs)).toMatchObject({ session: { userId } })
        const listed = await first.listByUser({ userId, status: 'exited', limit: 1 })
        expect(listed.sessions).toMatchObject([{ userId }])
      }
    })

    it('[HTTP-2] a user ID with a lone surrogate is rejected, because no store could return it unchanged', async () => {
      const { first, second, command, runtime } = servers()
      const tag = runtime.newId()
      const replaced = command({ userId: `${tag}\ufffd` })
      await first.start(replaced)
      for (const half of ['\ud83d', '\ude00', '\ude00\ud83d']) {
        const start = command({ userId: tag + half })
        await expect(first.start(start)).rejects.toThrow(/user id/i)
        expect(await second.find(start.sessionId)).toBeUndefined()
        expect(await second.userSessions(start.userId)).toEqual([])
      }
    })

    it('a malformed session ID is treated as an unknown session', async () => {
      const { first } = servers()
      const texts = [
        '',
        ' ',
        '\u0000',
        "'",
        '\ud83d',
        'x'.repeat(5000),
        '\u{1f600}'.repeat(2000),
        '__proto__',
      ]
      for (const text of texts) {
        expect(await first.find(text)).toBeUndefined()
        expect(await first.exit(text, 1)).toBeUndefined()
      }
    })
  })
}
