import { z } from 'zod'
import { parseCode } from '../../backend/matches/lobbies/codes.ts'
import type { RulesFailure } from '../../backend/schemas/rules-failure.ts'
import { errorMessage } from '../../base/errors.ts'
import { quote } from '../../platform/config/parsers.ts'
import { file } from '../../platform/config/settings.ts'
import { formatAge, formatElapsed } from '../../status-text/format.ts'
import { type Command, count, UsageError } from '../flags.ts'
import { alignColumns, formatTime } from '../table.ts'
import {
  CommandError,
  EXIT_NOT_FOUND,
  EXIT_OK,
  EXIT_UNAUTHORIZED,
  printable,
  printNotice,
} from '../terminal.ts'
import { listFailures, writeTests } from './failure-test.ts'
import { callApi, type Target, TOKEN_HINT } from './http.ts'
import { COMMON_FLAGS, EXIT_STATUS_HELP, printResult } from './output.ts'
import { USER_FLAG } from './sessions.ts'
import { runSubcommand, subcommand } from './subcommands.ts'
import { findTarget } from './target.ts'

// These schemas list only what the commands print. They accept a newer server's fields and statuses, and keep them for
// `--json`.
const matchSummary = z.looseObject({
  match_id: z.string(),
  queue: z.string(),
  region: z.string(),
  status: z.string(),
  async: z.boolean().optional(),
  waiting_for: z.string().optional(),
  end_reason: z.string().optional(),
  started_at: z.iso.datetime().optional(),
})
type MatchSummary = z.infer<typeof matchSummary>

const matchView = matchSummary.extend({
  teams: z.array(z.array(z.string())),
  left: z.array(z.string()),
  code: z.string().optional(),
  rematch_of: z.string().optional(),
  host: z.string().optional(),
  start_error: z.string().optional(),
  backfill: z.boolean().optional(),
  turn: z.array(z.string()).optional(),
  deadline_at: z.iso.datetime().optional(),
  summary: z.unknown().optional(),
  task: z
    .looseObject({
      input: z.unknown(),
      created_at: z.iso.datetime(),
      attempt: z.number(),
      waits_for_move: z.boolean(),
    })
    .optional(),
  timer_failed: z.boolean().optional(),
  log_bytes: z.number().optional(),
  log_truncated: z.boolean().optional(),
  epoch: z.number().optional(),
  epochs: z
    .array(
      z.looseObject({
        epoch: z.number(),
        region: z.string(),
        started_at: z.iso.datetime(),
        allocated: z.boolean(),
      }),
    )
    .optional(),
  ended_at: z.iso.datetime().optional(),
  result: z.unknown().optional(),
  webhook: z.string().optional(),
})
type Match = z.infer<typeof matchView> & { readonly rules_failures?: readonly RulesFailure[] }

const queueList = z.object({
  recent_matches: z.array(matchSummary),
  unresponsive_servers: z.array(z.object({ name: z.string() })),
})

const lobbyCode = z.object({ match_id: z.string() })

const logPage = z.object({
  entries: z.array(
    z.looseObject({
      state_version: z.number(),
      now_ms: z.number(),
      data: z.unknown(),
      to: z.array(z.string()).optional(),
    }),
  ),
  through: z.number(),
  has_more: z.boolean(),
})
type LogEntry = z.infer<typeof logPage>['entries'][number]

/** The longest log has fewer than 20 pages. */
const MAX_LOG_PAGES = 100
const LIST_COLUMNS = ['MATCH', 'QUEUE', 'REGION', 'STARTED', 'STATUS']

const LIST = {
  name: 'matches list',
  description: "Lists the cluster's last 20 matches, or one player's matches and lobbies.",
  flags: {
    user: { ...USER_FLAG, description: "list this player's open matches, and the 20 that ended last" },
    ...COMMON_FLAGS,
  },
  notes: `The cluster's list omits lobbies, and loses a server's matches when that server restarts. A player's list comes from the store.\n\n${EXIT_STATUS_HELP}`,
} satisfies Command

const list = subcommand(LIST, async ({ flags }) => {
  const target = await findTarget(flags)
  const { listed, table } = await (flags.user === undefined
    ? listRecent(target)
    : listOfPlayer(target, flags.user))
  printResult(flags.json, { matches: listed }, listed.length === 0 ? [] : table)
  if (listed.length === 0 && !flags.json) printNotice('no matches found')
  return EXIT_OK
})

async function listRecent(target: Target) {
  const overview = await callApi(target, { path: '/api/queues' }, queueList)
  const missing = overview.unresponsive_servers.map(({ name }) => printable(name)).join(', ')
  if (missing !== '') printNotice(`no response from ${missing}; the list may be incomplete`)

  const listed = overview.recent_matches
  return { listed, table: alignColumns([LIST_COLUMNS, ...listed.map(listCells)]) }
}

async function listOfPlayer(target: Target, userId: string) {
  const path = `/game/players/${encodeURIComponent(userId)}/matches`
  const { matches: listed } = await callApi(target, { path }, z.object({ matches: z.array(matchView) }))
  const rows = listed.map((match) => [
    ...listCells(match),
    match.deadline_at ? formatTime(match.deadline_at) : '-',
    match.turn?.length ? match.turn.join(', ') : '-',
  ])
  return { listed, table: alignColumns([[...LIST_COLUMNS, 'DEADLINE', 'TURN'], ...rows]) }
}

function listCells(match: MatchSummary): string[] {
  return [
    match.match_id,
    describeQueue(match),
    match.region,
    match.started_at ? formatTime(match.started_at) : '-',
    describeStatus(match),
  ]
}

function describeQueue(match: MatchSummary): string {
  return match.async ? `${match.queue} (async)` : match.queue
}

function describeStatus(match: MatchSummary): string {
  const detail = match.end_reason ?? (match.waiting_for && `waiting for ${match.waiting_for}`)
  return detail === undefined ? match.status : `${match.status} (${detail})`
}

/** Defines a command that takes a match ID or a lobby code, and prints the match that `run` returns. */
function matchCommand(
  name: string,
  description: string,
  run: (target: Target, path: string) => Promise<Match>,
  notes = EXIT_STATUS_HELP,
) {
  const command = { name, description, args: 'MATCH_ID|CODE', flags: COMMON_FLAGS, notes }
  return subcommand(command, async ({ flags, args: [input = ''] }) => {
    const { target, path } = await locateMatch(input, flags)
    const match = await run(target, path)
    printResult(flags.json, match, describeMatch(match))
    return EXIT_OK
  })
}

async function locateMatch(input: string, flags: Parameters<typeof findTarget>[0]) {
  const code = parseCode(input)
  if (code === undefined && !z.guid().safeParse(input).success)
    throw new UsageError(
      `${quote(input)} is not a match ID or a lobby code; to find a player's matches, run "matches list --user USER_ID"`,
    )

  const target = await findTarget(flags)
  const id = code === undefined ? input : await resolveCode(target, code)
  return { target, id, path: `/game/matches/${id}` }
}

async function resolveCode(target: Target, code: string): Promise<string> {
  return (await callApi(target, { path: `/api/lobby-codes/${code}` }, lobbyCode)).match_id
}

function describeMatch(match: Match): string[] {
  const optional = (label: string, value: string | undefined) => (value === undefined ? [] : [[label, value]])
  return alignColumns([
    ['Match:', match.match_id],
    ['Queue:', describeQueue(match)],
    ['Status:', describeStatus(match) + describeRules(match)],
    ...(match.rules_failures ?? []).flatMap(failureRows),
    ...optional('Reproduce:', match.rules_failures?.[0] && `gamemesh matches debug ${match.match_id}`),
    ['Region:', match.region],
    ...optional(
      'Private:',
      match.rematch_of ? `rematch of ${match.rematch_of}` : match.code && `code ${match.code}`,
    ),
    ...optional('Host:', match.host),
    ...optional('Start error:', match.status === 'lobby' ? match.start_error : undefined),
    ...optional('Backfill:', match.backfill && match.status !== 'ended' ? 'open' : undefined),
    ...match.teams.flatMap((team, index) => team.map((userId) => [`Team ${index + 1}:`, userId])),
    ...match.left.map((userId) => ['Left:', userId]),
    ...(match.turn ?? []).map((userId) => ['Turn:', userId]),
    ...optional('Deadline:', match.deadline_at && formatTime(match.deadline_at)),
    ...optional('Summary:', JSON.stringify(match.summary)),
    ...optional('Task:', describeTask(match)),
    ...optional('Task input:', JSON.stringify(match.task?.input)),
    ...optional('Log:', describeLog(match)),
    ...optional('Started:', match.started_at && formatTime(match.started_at)),
    ...(match.epochs ?? []).map(({ epoch, region, started_at, allocated }) => [
      `Epoch ${epoch}:`,
      `${formatTime(started_at)} in ${region}, ${allocated ? 'allocated' : 'not allocated'}`,
    ]),
    ...optional('Ended:', match.ended_at && formatTime(match.ended_at)),
    ...optional('Result:', JSON.stringify(match.result)),
    ...optional('Webhook:', match.ended_at && match.webhook),
  ])
}

function describeRules(match: Match): string {
  if (match.timer_failed) return ', paused because the rules failed on the timer'
  return match.rules_failures?.length ? ', but the rules failed' : ''
}

function failureRows({ failed_at: failedAt, event, message, source }: RulesFailure): string[][] {
  return [
    ['Failed:', `${formatTime(failedAt)} on ${event}`],
    ['Error:', source ? `${message} (${source})` : message],
  ]
}

function describeTask({ task }: Match): string | undefined {
  if (!task) return undefined
  const status = task.waits_for_move ? "waiting for a player's move" : `attempt ${task.attempt}`
  return `requested ${formatAge(Date.now() - Date.parse(task.created_at))}, ${status}`
}

function describeLog({ log_bytes: bytes, log_truncated: isTruncated }: Match): string | undefined {
  if (bytes === undefined) return undefined
  return isTruncated ? `${bytes} bytes (truncated)` : `${bytes} bytes`
}

const show = matchCommand(
  'matches show',
  "Shows a match's members, turn, summary, pending task, epochs and result, and where its rules failed.",
  async (target, path) => {
    const match = await callApi(target, { path }, matchView)
    // Only an operator can read the failures, and an older server does not list them.
    const failures = await listFailures(target, match.match_id).catch((error: unknown) =>
      printNotice(`cannot check whether the rules failed: ${errorMessage(error)}`),
    )
    return failures?.length ? { ...match, rules_failures: failures } : match
  },
)

const DEBUG = {
  name: 'matches debug',
  description: "Writes a test that repeats the calls on which a match's rules failed.",
  args: 'MATCH_ID|CODE',
  flags: {
    rules: { ...file('rules module to test'), defaultDescription: "the queue's module in ./queues.json" },
    ...COMMON_FLAGS,
  },
  notes: `Run it in your game's folder. See docs/build/debugging.md.\n\n${EXIT_STATUS_HELP}`,
} satisfies Command

const debug = subcommand(DEBUG, async ({ flags, args: [input = ''] }) => {
  const { target, id } = await locateMatch(input, flags)
  const failures = await listFailures(target, id)
  if (!failures[0])
    throw new CommandError(
      "no reachable server has a failure of this match; servers keep only recent failures, so choose one from the console's overview",
      EXIT_NOT_FOUND,
    )

  const path = `failure-${failures[0].match_id}.test.mjs`
  await writeTests(target, failures, path, flags.rules)
  const rows = [...failures.flatMap(failureRows), ['Wrote:', path], ['Run:', `npm test -- ${path}`]]
  printResult(flags.json, { path, failures }, alignColumns(rows))
  return EXIT_OK
})

const LOG = {
  name: 'matches log',
  description: "Prints a match's log, including the private entries and their recipients.",
  args: 'MATCH_ID|CODE',
  flags: {
    after: { ...count('print only the entries above this state version'), default: '0' },
    ...COMMON_FLAGS,
  },
  notes: EXIT_STATUS_HELP,
} satisfies Command

const log = subcommand(LOG, async ({ flags, args: [input = ''] }) => {
  const { target, path } = await locateMatch(input, flags)
  // Without a token, the server would treat the request as a player's.
  if (!target.token) throw new CommandError(`the log requires a token; ${TOKEN_HINT}`, EXIT_UNAUTHORIZED)

  const { entries, through } = await readLog(target, path, flags.after)
  const match = await callApi(target, { path }, matchView)
  const startedAtMs = Date.parse(match.started_at ?? '')
  const rows = entries.map(({ state_version, now_ms, to, data }) => [
    String(state_version),
    formatElapsed(now_ms - startedAtMs),
    to ? JSON.stringify(to) : 'everyone',
    JSON.stringify(data),
  ])
  const table = alignColumns([['VERSION', 'TIME', 'TO', 'DATA'], ...rows])

  printResult(flags.json, { entries, through }, rows.length === 0 ? [] : table)
  if (rows.length === 0 && !flags.json) printNotice('no entries found')
  if (match.log_truncated) printNotice('the log has exceeded a limit, so it lacks the later events')
  return EXIT_OK
})

async function readLog(target: Target, path: string, after: number) {
  const entries: LogEntry[] = []
  let through = after
  for (let pages = 0; pages < MAX_LOG_PAGES; pages++) {
    const page = await callApi(target, { path: `${path}/log?after=${through}` }, logPage)
    entries.push(...page.entries)
    through = page.through
    if (!page.has_more) return { entries, through }
  }
  throw new CommandError(`${target.url} returned more than ${MAX_LOG_PAGES} pages of the log`)
}

const end = matchCommand(
  'matches end',
  'Ends a match or a lobby without a result. Ending it again has no effect.',
  (target, path) => callApi(target, { method: 'POST', path: `${path}/end`, body: {} }, matchView),
  `A running match ends as "finished", and your webhook receives the result null. If a public match has not started, its tickets return to the queue instead.\n\n${EXIT_STATUS_HELP}`,
)

const failover = matchCommand(
  'matches failover',
  'Moves a running match to a new game server, which resumes from the last save.',
  async (target, path) => {
    // Without a token, the server would treat the request as a player's report.
    if (!target.token) throw new CommandError(`a failover requires a token; ${TOKEN_HINT}`, EXIT_UNAUTHORIZED)
    const match = await callApi(target, { path }, matchView)
    const { epoch, status } = match
    if (epoch === undefined) throw new CommandError('this match has no game server')
    if (status !== 'running')
      throw new CommandError(`only a running match can fail over; its status is ${describeStatus(match)}`)
    return callApi(target, { method: 'POST', path: `${path}/unreachable`, body: { epoch } }, matchView)
  },
  `It replaces even a healthy game server, does not wait for the new one, and counts toward the match's limit of failovers. If it times out, run "matches show" before you repeat it, because a second run can replace the new game server too.\n\n${EXIT_STATUS_HELP}`,
)

export function matches(argv: readonly string[]): Promise<number> {
  return runSubcommand('matches', { list, show, log, debug, end, failover }, argv)
}
