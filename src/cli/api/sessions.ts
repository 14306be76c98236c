import { z } from 'zod'
import { decodeCursor } from '../../backend/schemas/session-list.ts'
import { userId } from '../../backend/schemas/session.ts'
import { regionName } from '../../backend/config/parsers.ts'
import { isSessionId, SESSION_STATUSES } from '../../backend/sessions/session.ts'
import { oneOf, type Parser, quote } from '../../platform/config/parsers.ts'
import { type Command, count, parseInput, UsageError } from '../flags.ts'
import { alignColumns, formatTime } from '../table.ts'
import { EXIT_OK, printNotice } from '../terminal.ts'
import { callApi } from './http.ts'
import { COMMON_FLAGS, EXIT_STATUS_HELP, printResult } from './output.ts'
import { type ListedSession, searchSessions, session } from './session-search.ts'
import { runSubcommand, subcommand } from './subcommands.ts'
import { findTarget } from './target.ts'

const MAX_LIMIT = 10_000

const parseUserId: Parser<string> = (value) => {
  const { error } = userId.safeParse(value)
  if (error) throw new Error(`a user ID ${error.issues[0]?.message}`)
  return value
}

export const USER_FLAG = { placeholder: 'USER_ID', parse: parseUserId, letter: 'u' }

const parseCursor: Parser<string> = (value) => {
  if (decodeCursor(value)) return value
  throw new Error(`${quote(value)} is not a cursor from a previous page`)
}

const parseSessionId: Parser<string> = (value) => {
  if (isSessionId(value.toLowerCase())) return value.toLowerCase()
  throw new Error(
    `${quote(value)} is not a session ID; to find a user's sessions, run "sessions list --user USER_ID"`,
  )
}

const LIST = {
  name: 'sessions list',
  description: "Lists the active sessions, or all of one user's sessions, newest first.",
  flags: {
    user: { ...USER_FLAG, description: "list this user's sessions, including those that have ended" },
    region: {
      placeholder: 'REGION',
      parse: regionName,
      letter: 'r',
      description: 'list only sessions in this region',
    },
    status: {
      parse: oneOf(SESSION_STATUSES),
      placeholder: 'STATUS',
      description: 'filter by status: active, exited or expired; exited and expired require --user',
    },
    limit: { ...count(`maximum number of sessions, up to ${MAX_LIMIT}`, 1, MAX_LIMIT), default: '50' },
    cursor: { placeholder: 'CURSOR', parse: parseCursor, description: 'continue after the previous page' },
    ...COMMON_FLAGS,
  },
  notes: EXIT_STATUS_HELP,
} satisfies Command

const list = subcommand(LIST, async ({ flags }) => {
  const { user, status = 'active', json } = flags
  if (user === undefined && status !== 'active')
    throw new UsageError(
      `--status ${status} requires --user, because ended sessions are indexed only by user`,
    )
  const page = await searchSessions(await findTarget(flags), flags)
  printResult(json, page, sessionTable(page.sessions))
  if (json) return EXIT_OK
  if (page.sessions.length === 0) printNotice(`no ${user === undefined ? 'active ' : ''}sessions found`)
  if (page.next_cursor !== undefined)
    printNotice(`more sessions are available; raise --limit, or add --cursor ${page.next_cursor}`)
  return EXIT_OK
})

/** The user ID is the last column, because it can be long and can contain spaces or wide characters. */
function sessionTable(listed: readonly ListedSession[]): string[] {
  if (listed.length === 0) return []
  const hasEnded = listed.some(({ exited_at }) => exited_at !== undefined)
  const rows = listed.map((row) => [
    row.session_id,
    row.status,
    row.region,
    formatTime(row.started_at),
    ...(hasEnded ? [formatTime(row.exited_at ?? '-')] : []),
    row.user_id,
  ])
  return alignColumns([
    ['SESSION', 'STATUS', 'REGION', 'STARTED', ...(hasEnded ? ['ENDED'] : []), 'USER'],
    ...rows,
  ])
}

const SHOW = {
  name: 'sessions show',
  description: 'Shows a session and its recent relocations.',
  args: 'SESSION_ID',
  flags: COMMON_FLAGS,
  notes: EXIT_STATUS_HELP,
} satisfies Command

const sessionWithRelocations = session.extend({
  relocations: z
    .array(z.looseObject({ from: z.string(), to: z.string(), relocated_at: z.string() }))
    .optional(),
})

const show = subcommand(SHOW, async ({ flags, args: [argument = ''] }) => {
  const path = `/game/sessions/${parseInput(parseSessionId, argument)}`
  const found = await callApi(await findTarget(flags), { path }, sessionWithRelocations)
  const relocations = found.relocations ?? []
  const rows = [
    ['Session:', found.session_id],
    ['User:', found.user_id],
    ['Status:', found.status],
    ['Region:', found.region],
    ['Started:', formatTime(found.started_at)],
    ...relocations
      .toReversed()
      .map(({ from, to, relocated_at }) => [
        'Relocated:',
        `${formatTime(relocated_at)} from ${from} to ${to}`,
      ]),
    ...(found.exited_at === undefined ? [] : [['Ended:', formatTime(found.exited_at)]]),
  ]
  printResult(flags.json, found, alignColumns(rows))
  return EXIT_OK
})

const END = {
  name: 'sessions end',
  description: 'Ends a session. Ending it again has no effect.',
  args: 'SESSION_ID',
  flags: COMMON_FLAGS,
  notes: EXIT_STATUS_HELP,
} satisfies Command

const endedSession = z.looseObject({
  session_id: z.string(),
  user_id: z.string(),
  exited_at: z.string(),
  status: z.string(),
})

const end = subcommand(END, async ({ flags, args: [argument = ''] }) => {
  const body = { session_id: parseInput(parseSessionId, argument) }
  const ended = await callApi(
    await findTarget(flags),
    { method: 'POST', path: '/game/exit', body },
    endedSession,
  )
  const verb = ended.status === 'expired' ? 'expired' : 'ended'
  printResult(flags.json, ended, [
    `Session ${ended.session_id} of user ${ended.user_id} ${verb} at ${formatTime(ended.exited_at)}.`,
  ])
  return EXIT_OK
})

export function sessions(argv: readonly string[]): Promise<number> {
  return runSubcommand('sessions', { list, show, end }, argv)
}
