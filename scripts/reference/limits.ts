import { LIST_COST } from '../../src/backend/api/routes/matches.ts'
import {
  MAX_BODY_BYTES,
  MAX_MATCH_BODY_BYTES,
  MAX_URL_LENGTH,
} from '../../src/backend/api/middleware/middleware.ts'
import { READ_COST } from '../../src/backend/api/routes/spectators.ts'
import { ASYNC_COST, JOIN_COST } from '../../src/backend/api/routes/tickets.ts'
import { KIB_RATES } from '../../src/backend/admission/byte-budgets.ts'
import * as rates from '../../src/backend/admission/rate-limiter.ts'
import { TTL_SECONDS as GUEST_TOKEN_SECONDS } from '../../src/backend/auth/guest-tokens.ts'
import { MAX_TOKEN_LENGTH } from '../../src/backend/auth/player-tokens.ts'
import { MAX_TOKENS } from '../../src/backend/auth/token-list.ts'
import { MAX_QUEUES } from '../../src/backend/config/queue-file.ts'
import {
  MAX_MESSAGES_PER_SECOND,
  MAX_QUEUED_BYTES,
  PLAYERS_BYTES_PER_SECOND,
  SLOW_CLIENT_TIMEOUT_MS,
  MAX_UNCONFIRMED_CHAT_BYTES,
} from '../../src/backend/live/feed.ts'
import { REJECTION_COST } from '../../src/backend/live/live-feeds.ts'
import { MAX_MESSAGE_BYTES, MAX_WATCHED_PLAYERS } from '../../src/backend/live/protocol.ts'
import { MAX_BUFFERED_CHUNKS, MAX_FRAGMENTS } from '../../src/backend/live/web-sockets.ts'
import * as asyncMatch from '../../src/backend/matches/async/async-match.ts'
import { MAX_FAILOVERS, MAX_FAILURES } from '../../src/backend/matches/hosting/epochs.ts'
import { UPDATE_BURST, UPDATE_INTERVAL_MS } from '../../src/backend/matches/lobbies/lobby-update.ts'
import { MAX_JOINS_PER_PLAYER } from '../../src/backend/matches/lobbies/lobby.ts'
import { REMATCH_WAIT_MS } from '../../src/backend/matches/lobbies/rematch.ts'
import { ASYNC_POLICY, LIVE_POLICY } from '../../src/backend/matches/policy.ts'
import { MAX_EVENT_LOG_BYTES, MAX_LOG_BYTES } from '../../src/backend/matches/log/match-log.ts'
import * as match from '../../src/backend/matches/match-config.ts'
import { SAVES_PER_SECOND, UPDATES_PER_SECOND } from '../../src/backend/matches/match-state.ts'
import { ENTRY_TTL_MS, ROW_TTL_MS } from '../../src/backend/matches/ports.ts'
import { MAX_MEMBERS } from '../../src/backend/matches/roster.ts'
import { MAX_FAILOVER_PAUSE_MS } from '../../src/backend/matches/rules/failover-pauses.ts'
import { MAX_EXTENSION_MS } from '../../src/backend/matches/rules/match-clock.ts'
import { MAX_SUMMARY_BYTES } from '../../src/backend/matches/rules/reduce.ts'
import * as budget from '../../src/backend/matches/rules/time-budget.ts'
import * as task from '../../src/backend/matches/tasks/task.ts'
import {
  CACHE_MS as PAGE_CACHE_MS,
  QUERY_SLOTS,
} from '../../src/backend/matchmaking/lobby-list/lobby-list.ts'
import { MAX_BATCH_BYTES, MAX_WAITING_BATCHES } from '../../src/backend/chat/chat-outbox.ts'
import { CHAT_AFTER_END_MS } from '../../src/backend/chat/conversation.ts'
import { MAX_SPECTATED_MATCHES } from '../../src/backend/matches/spectators/spectator-cache.ts'
import { DELIVERY_TIMEOUT_MS, GIVE_UP_AFTER_MS } from '../../src/backend/matches/webhooks/retries.ts'
import { MAX_QUEUED_PER_PLAYER } from '../../src/backend/matches/writes/limits.ts'
import { MAX_ENDED_MATCHES } from '../../src/backend/matchmaking/match-list.ts'
import { MAX_OFFERS_PER_QUEUE } from '../../src/backend/matchmaking/matchmaker.ts'
import { LOAD_CPU_MS, LOAD_TIMEOUT_MS } from '../../src/backend/rules-vm/vm-rules.ts'
import * as cooldown from '../../src/backend/matchmaking/player-history.ts'
import { MAX_SKILL, MAX_TICKET_DATA_BYTES } from '../../src/backend/matchmaking/queue.ts'
import {
  MAX_BEST_PLAYERS,
  MAX_METADATA_DEPTH,
  MAX_METADATA_LENGTH,
} from '../../src/backend/players/player.ts'
import { MAX_KNOWN_SERVERS } from '../../src/backend/regions/discovery/known-servers.ts'
import { MAX_OUTPUT_LINES } from '../../src/backend/rules-vm/messages.ts'
import { MAX_CHAT_LENGTH, MAX_NAME_LENGTH } from '../../src/backend/schemas/match-requests.ts'
import { MAX_PAGE_SIZE } from '../../src/backend/schemas/session-list.ts'
import { MAX_MEASURED_REGIONS } from '../../src/backend/schemas/session.ts'
import { MAX_RELOCATIONS_KEPT, MAX_USER_ID_LENGTH } from '../../src/backend/sessions/session.ts'
import { MAX_URLS } from '../../src/client/arguments.ts'
import { MAX_QUEUED_WRITES } from '../../src/client/write-queue.ts'
import { MAX_HEADERS } from '../../src/platform/http/headers.ts'
import { DEFAULT_SERVER_LIMITS } from '../../src/platform/http/listen.ts'
import { MAX_BODY_DEPTH } from '../../src/platform/http/middleware/body.ts'
import { MAX_QUERY_PARAMETERS } from '../../src/platform/http/middleware/request-checks.ts'
import { isProblemCode, type ProblemCode, problemKind } from '../../src/platform/http/problems.ts'
import { BYTES_PER_BODY_PIECE, FREE_BODY_PIECES } from '../../src/platform/http/request-limits.ts'
import { RESERVED_FILES } from '../../src/platform/open-files.ts'
import { limitNames } from './limit-names.ts'
import { blocks, code, table } from './markdown.ts'
import { byteRate, bytes, count, percent, rate, time } from './units.ts'

interface Subject {
  readonly title: string
  readonly introduction?: string
  readonly rows: ReadonlyArray<readonly [what: string, limit: string, beyond: string]>
}

const THROTTLED = `Requests get ${problem('rate_limited')}, and timers and views are late.`

const SUBJECTS: readonly Subject[] = [
  {
    title: 'Requests',
    rows: [
      [
        'Request body',
        `${bytes(MAX_BODY_BYTES)}, or ${bytes(MAX_MATCH_BODY_BYTES)} with a state or result`,
        problem('payload_too_large'),
      ],
      ['Nesting of JSON', `${MAX_BODY_DEPTH} levels, including the body itself`, problem('invalid_request')],
      [
        'Chunks or packets in which a body arrives',
        `${FREE_BODY_PIECES}, plus one for every ${BYTES_PER_BODY_PIECE} bytes`,
        problem('payload_too_large'),
      ],
      [
        'URL',
        `${count(MAX_URL_LENGTH)} characters and ${MAX_QUERY_PARAMETERS} query parameters`,
        problem('uri_too_long'),
      ],
      [
        'Headers',
        `${MAX_HEADERS} headers, and ${bytes(DEFAULT_SERVER_LIMITS.maxHeaderBytes)} in total`,
        problem('headers_too_large'),
      ],
      ['Time to send a request', time(DEFAULT_SERVER_LIMITS.requestTimeoutMs), problem('request_timeout')],
      ['Player token', `${count(MAX_TOKEN_LENGTH)} characters`, problem('unauthorized')],
      [
        "A guest's token",
        `Valid for ${time(GUEST_TOKEN_SECONDS * 1000)} after its last renewal`,
        problem('unauthorized'),
      ],
      ['User ID', `${MAX_USER_ID_LENGTH} characters`, problem('invalid_request')],
      ['Regions in `latencies_ms`', count(MAX_MEASURED_REGIONS), problem('invalid_request')],
      ['Sessions in one page of a list', count(MAX_PAGE_SIZE), problem('invalid_request')],
      ['Relocations that a session lists', count(MAX_RELOCATIONS_KEPT), 'The oldest are omitted.'],
    ],
  },
  {
    title: 'WebSockets and scores',
    rows: [
      ['Message from a client', bytes(MAX_MESSAGE_BYTES), 'The socket closes with 1009.'],
      ['Fragments of a message', count(MAX_FRAGMENTS), 'The socket closes with 1008.'],
      ['Packets in which a frame arrives', count(MAX_BUFFERED_CHUNKS), 'The socket closes with 1008.'],
      [
        'Messages from a game server or an operator',
        `${MAX_MESSAGES_PER_SECOND} per second`,
        'The socket closes with 4429.',
      ],
      [
        'Messages that wait for a slow client, counting only the latest of each match',
        `${bytes(MAX_QUEUED_BYTES)}, and ${time(SLOW_CLIENT_TIMEOUT_MS)} without progress`,
        'The socket closes with 1013.',
      ],
      ['Players in one `watch`', count(MAX_WATCHED_PLAYERS), problem('invalid_message')],
      [
        "Watched scores and metadata that a player's socket receives",
        `${bytes(PLAYERS_BYTES_PER_SECOND)} per second`,
        'The watched players take turns, and only the latest state of each is sent.',
      ],
      [
        'Score',
        'A signed 64-bit integer. The JavaScript client accepts up to 2^53 − 1.',
        problem('invalid_request'),
      ],
      [
        '`metadata`, `protected_metadata`',
        `${count(MAX_METADATA_LENGTH)} characters of JSON and ${MAX_METADATA_DEPTH} levels each`,
        problem('invalid_request'),
      ],
      ['Leaderboard', `The best ${MAX_BEST_PLAYERS} players`, 'Other players have a score, but no rank.'],
    ],
  },
  {
    title: 'Matchmaking',
    introduction: '[Queue settings](queues.md) has the ranges of the timeouts and of `max_minutes`.',
    rows: [
      ['Queues', count(MAX_QUEUES), 'The server does not start.'],
      ['Players in a match', count(match.MAX_MATCH_PLAYERS), 'The server does not start.'],
      [
        'Waiting tickets in one queue',
        count(MAX_OFFERS_PER_QUEUE),
        'Further tickets wait until the matcher has room.',
      ],
      ["A ticket's `skill`", `0 to ${count(MAX_SKILL)}`, problem('invalid_request')],
      ["A ticket's `data`", bytes(MAX_TICKET_DATA_BYTES), problem('invalid_request')],
      ["A player's `profile`", bytes(match.MAX_PROFILE_BYTES), problem('invalid_request')],
      ['`pool`, `update_id`', `${MAX_NAME_LENGTH} characters`, problem('invalid_request')],
      [
        'New matches of one player',
        rate({ burstUnits: cooldown.MATCH_BURST, msPerUnit: cooldown.MATCH_INTERVAL_MS }),
        `${problem('cooldown')}, except for tickets from your backend`,
      ],
      [
        'Wait after being the first to leave a match that has just started',
        `${time(cooldown.FIRST_PENALTY_MS)}, doubling up to ${time(cooldown.MAX_PENALTY_MS)}`,
        `${problem('cooldown')}, except for tickets from your backend`,
      ],
    ],
  },
  {
    title: 'Lobbies',
    rows: [
      ['`settings`', bytes(match.MAX_SETTINGS_BYTES), problem('invalid_request')],
      [
        'Changes by one member',
        rate({ burstUnits: UPDATE_BURST, msPerUnit: UPDATE_INTERVAL_MS }),
        problem('rate_limited'),
      ],
      ['Time to start a live lobby', time(LIVE_POLICY.lobbyMs), 'The lobby ends as `expired`.'],
      [
        'Time to start the rematch of a live match',
        `${time(LIVE_POLICY.lobbyMs)} after the end`,
        problem('lobby_closed'),
      ],
      [
        'Wait before a live rematch can start without everyone',
        `${time(REMATCH_WAIT_MS)} after the first offer that still stands`,
        problem('not_enough_players'),
      ],
      [
        'Joins of one match, including backfill',
        `${MAX_MEMBERS} in total, and ${MAX_JOINS_PER_PLAYER} per player. With \`rejoin\`, only a player's last two joins count toward either limit.`,
        problem('lobby_closed'),
      ],
      [
        'Different pages of listed lobbies that one server fetches',
        `${(QUERY_SLOTS * 1_000) / PAGE_CACHE_MS} per second. Each is cached for ${time(PAGE_CACHE_MS)}.`,
        'The requests take turns.',
      ],
    ],
  },
  {
    title: 'Matches',
    rows: [
      ['State or result in a request', bytes(match.MAX_STATE_BYTES), problem('payload_too_large')],
      [
        "One player's pending changes to a ticket or match",
        count(MAX_QUEUED_PER_PLAYER),
        problem('rate_limited'),
      ],
      ['Move', bytes(match.MAX_MOVE_BYTES), problem('invalid_request')],
      [
        'Updates of a shared state',
        `${UPDATES_PER_SECOND} per second in each match`,
        problem('rate_limited'),
      ],
      ['Storage of a live match', `${time(ROW_TTL_MS)} after its last change`, 'It is deleted.'],
      [
        'Matches that spectators watch on one server',
        `${count(MAX_SPECTATED_MATCHES)}, or fewer if they have both large views and many players`,
        `Polls of further matches get ${problem('overloaded')}.`,
      ],
    ],
  },
  {
    title: 'Chat',
    introduction:
      'A server can drop a message that it has accepted. [`gamemesh_chat_dropped_total`](../operate/troubleshooting.md#players-miss-chat-messages) counts those drops.',
    rows: [
      ['Length of a message', `${MAX_CHAT_LENGTH} characters`, problem('invalid_request')],
      ['Messages from one player', rate(rates.CHAT.player), problem('rate_limited')],
      ['Time after the end of a match', time(CHAT_AFTER_END_MS), problem('match_ended')],
      [
        'Chat that a socket has not read yet',
        `About ${bytes(MAX_UNCONFIRMED_CHAT_BYTES)}`,
        'The socket misses further messages until it has caught up.',
      ],
      [
        'All chat from one server to another server',
        `One batch of about ${bytes(MAX_BATCH_BYTES)} per round trip. Up to ${count(MAX_WAITING_BATCHES)} more batches can wait.`,
        'Further messages are dropped, whichever match they belong to. At a round trip of 200 ms, 60 guests who sent long messages made two unrelated players lose 14 of 20 messages.',
      ],
    ],
  },
  {
    title: 'Rules',
    introduction:
      'Each server applies the time limits separately. They protect against bugs, and are not a sandbox: rules have no memory limit.',
    rows: [
      [
        'State',
        `${bytes(match.MAX_STATE_BYTES)}, or up to ${bytes(match.MAX_RULES_STATE_BYTES)} with [\`max_state_kib\`](queues.md#max_state_kib)`,
        problem('rules_failed'),
      ],
      ['View', `The limit of the state, up to ${bytes(match.MAX_VIEW_BYTES)}`, problem('rules_failed')],
      ['Result', bytes(match.MAX_STATE_BYTES), problem('rules_failed')],
      ['`summary`', bytes(MAX_SUMMARY_BYTES), problem('rules_failed')],
      [
        "Time for the module's top-level code",
        `${time(LOAD_CPU_MS)} of CPU time, within ${time(LOAD_TIMEOUT_MS)}`,
        'The server does not start.',
      ],
      [
        'Time for one call',
        time(budget.TIMEOUT_MS),
        `${problem('rules_failed')}. The server then rejects that player's moves for ${time(budget.SUSPENSION_MS)}.`,
      ],
      [
        "Time for one player's moves or views, or one match's timers",
        `${percent(budget.CALLER_SHARE)} of the server's time`,
        THROTTLED,
      ],
      [
        `Time for a queue's calls of ${time(budget.SLOW_MS)} or more, and for its heaviest players and matches`,
        `${percent(budget.QUEUE_SHARE)} of the server's time`,
        THROTTLED,
      ],
      ['Length of an array in an array method', '300,000 elements', 'The method throws.'],
      [
        '`console` output of a queue in production',
        `${MAX_OUTPUT_LINES} lines in 10 seconds`,
        'Further lines are not logged.',
      ],
    ],
  },
  {
    title: 'Timers and the log',
    rows: [
      [
        'Shortest timer',
        `${time(LIVE_POLICY.minTimerDelayMs)}, or ${time(ASYNC_POLICY.minTimerDelayMs)} in an asynchronous match`,
        'The timer is postponed.',
      ],
      [
        "A live match's timer that keeps failing",
        time(LIVE_POLICY.timerFailure.maxMs),
        'The match ends as `rules_failed`.',
      ],
      ["Pause while a member's server fails over", time(MAX_FAILOVER_PAUSE_MS), "The match's clock resumes."],
      ['Time that pauses add to `max_minutes`', time(MAX_EXTENSION_MS), 'The match ends as `expired`.'],
      [
        'Log entries. Each counts as its `data` and `to`, plus 40 bytes.',
        `${bytes(MAX_EVENT_LOG_BYTES)} per event, and ${bytes(MAX_LOG_BYTES)} per match`,
        'The match continues, but logs nothing more and has `log_truncated`.',
      ],
      [
        'Storage of log entries',
        `${time(ENTRY_TTL_MS.match_log)}, or ${time(asyncMatch.LONG_TTL_MS)} in an asynchronous match`,
        'They are deleted.',
      ],
    ],
  },
  {
    title: 'Tasks',
    rows: [
      ['A task', bytes(task.MAX_TASK_BYTES), problem('rules_failed')],
      [
        'One call of `onTask`',
        `${time(task.TASK_TIMEOUT_MS)}, and an answer of ${bytes(task.MAX_TASK_BYTES)}`,
        `The task runs again after ${time(task.FIRST_TASK_RETRY_MS)}, and then after twice as long each time, up to ${time(task.MAX_TASK_RETRY_MS)}.`,
      ],
      ['Runs in one match', `${task.TASK_STARTS_PER_SECOND} per second`, 'The run is postponed.'],
      ["Tasks since a player's last move", count(task.MAX_TASKS_WITHOUT_MOVE), 'The task waits for a move.'],
      [
        'Calls of `onTask` at once on one server',
        `${LIVE_POLICY.tasks.max} for live matches, and ${ASYNC_POLICY.tasks.max} for each asynchronous queue`,
        'The others wait in turn.',
      ],
    ],
  },
  {
    title: 'Asynchronous matches',
    rows: [
      [
        'Open matches and lobbies of one player',
        count(asyncMatch.MAX_OPEN_SEATS),
        problem('too_many_matches'),
      ],
      [
        'Public matches and lobbies of one queue in which one player has not moved yet',
        count(asyncMatch.MAX_UNPLAYED_SEATS),
        `${problem('too_many_matches')}, except for tickets from your backend`,
      ],
      [
        'Time for which such a seat counts if the player gives it up',
        `${time(asyncMatch.QUIT_SEAT_MS)} from when it was taken`,
        `${problem('cooldown')}, except for tickets from your backend`,
      ],
      [
        'Wait for the first turn in such a seat',
        time(asyncMatch.MAX_WAIT_FOR_OTHERS_MS),
        'Leaving is then free until that turn comes.',
      ],
      ['A lobby or a rematch offer', time(ASYNC_POLICY.lobbyMs), 'It expires.'],
      [
        "Time since a player's last move or departure",
        time(asyncMatch.MAX_IDLE_MS),
        'The match ends as `expired`, without a result.',
      ],
      [
        'Length of a match',
        time(asyncMatch.MAX_DURATION_MS),
        'The match ends as `expired`, without a result.',
      ],
      [
        'Storage of a running match while every server is off',
        `${time(asyncMatch.ASYNC_MATCH_TTL_MS)} from its last change`,
        'It is deleted, without a result.',
      ],
      ['Storage of an ended match', time(asyncMatch.ASYNC_MATCH_TTL_MS), 'It is deleted.'],
      ["Ended matches in a player's list", count(MAX_ENDED_MATCHES), 'The oldest are omitted.'],
    ],
  },
  {
    title: 'Game servers and webhooks',
    rows: [
      [
        'The `server` that describes a game server',
        bytes(match.MAX_SERVER_BYTES),
        `The allocation fails, or \`ready\` gets ${problem('invalid_request')}.`,
      ],
      ['Requests with one `server_token`', `${rates.UNITS_PER_SECOND} per second`, problem('rate_limited')],
      ['Saves of the state', `${SAVES_PER_SECOND} per second`, problem('rate_limited')],
      [
        'Failed allocations in a row',
        count(MAX_FAILURES),
        'A new match does not start, and a running one ends as `server_lost`.',
      ],
      ['Failovers of one match', count(MAX_FAILOVERS), 'The match ends as `server_lost`.'],
      ['Time for your webhook to respond', time(DELIVERY_TIMEOUT_MS), 'The delivery is retried.'],
      ['Retries of a webhook', `For ${time(GIVE_UP_AFTER_MS)}`, 'The event is dropped.'],
    ],
  },
  {
    title: 'JavaScript client',
    rows: [
      ['URLs of servers', count(MAX_URLS), problem('invalid_argument')],
      ['Pending updates and moves of one match', count(MAX_QUEUED_WRITES), 'The call throws `rate_limited`.'],
      ['Pending chat messages of one session', count(MAX_QUEUED_WRITES), 'The call throws `rate_limited`.'],
    ],
  },
  {
    title: 'Cluster',
    introduction: '[Sizing](../operate/sizing.md) says how many players a server can handle.',
    rows: [
      [
        "Players' WebSockets on one server",
        '[`MAX_WEBSOCKETS`](settings.md#max_websockets)',
        'Further players connect to another server.',
      ],
      [
        'HTTP connections to one server',
        count(DEFAULT_SERVER_LIMITS.maxConnections),
        'The server closes the one that has been idle the longest.',
      ],
      [
        'HTTP connections and WebSockets together, on Linux',
        `The hard limit on open files (\`ulimit -Hn\`), minus ${count(RESERVED_FILES)}`,
        'The server closes the HTTP connection that has been idle the longest, and logs a warning. It also warns at startup if it must lower `MAX_WEBSOCKETS`.',
      ],
      ['Registered servers', count(MAX_KNOWN_SERVERS), problem('registry_full')],
      [
        'Tokens for game servers and operators',
        count(MAX_TOKENS),
        '`gamemesh token` fails until you revoke one.',
      ],
    ],
  },
]

const COSTS = [
  ['Any request, handshake or message', '1, plus 1 per KiB'],
  ["The same, for a guest's address", `1 more per ${rates.JSON_VALUES_PER_UNIT} JSON keys and values`],
  ['A request under `/game/matches`, except a move', '1, plus 1 per 4 KiB'],
  ['`GET /game/players/{player_id}/matches`', `${LIST_COST} more`],
  ['`GET /game/sessions`', '1 more per 5 rows of `limit`'],
  ['An attempt to join a lobby', `${JOIN_COST - 1} more`],
  ['A ticket in an asynchronous queue', `${ASYNC_COST - 1} more`],
  ['`watch`', '1 more per 5 players, or 20 more for `top`'],
  ['`watch_matches`', '1 more per 5 IDs'],
  ['An invalid or unsupported message', `${REJECTION_COST} more`],
  [
    "A spectator's poll, which counts against a separate copy of the limits",
    `1, and ${READ_COST} more if it makes the server read the match`,
  ],
]

export function limits(): string {
  return blocks(
    limitNames(),
    ...SUBJECTS.map(({ title, introduction, rows }) =>
      blocks(`## ${title}`, introduction, table(['What', 'Limit', 'Beyond the limit'], rows)),
    ),
    '## Cost of a request',
    'The rate limits of players and guests count these units.',
    table(['Operation', 'Units'], COSTS),
    '## Bytes of a request',
    "A request costs the bytes that the server reads from and writes to the store for it, or the size of its response if that is larger. A match's row contains its whole state, so a read or a move costs about 1.2 times the size of the state. A move costs twice that if the player's socket does not follow the match, because the server must read the row first. This applies to reads, lists, logs, watches, spectators' polls, scores and moves. Sessions, and tickets without a match, are too small to count.",
    [
      "- **Pushed updates are free,** so an opponent's moves do not spend your budget.",
      `- **First views are free,** so a reconnect does not need the budget. A first view is the match that a new socket starts with, or one that it opens with \`watch_matches\`. A player gets ${rate(rates.FREE_FIRST_VIEWS)}, and pays for further ones. A further socket closes with 4429 if the budget is used up.`,
      `- **Moves and other changes use a reserve first.** Each account and each connected guest has ${byteRate(KIB_RATES.reserve)}.`,
      "- **A connected player's log usually costs only its entries** while the match is running. A page with `has_more: false` also costs the match's row.",
    ].join('\n'),
    'Many guests at one address, such as a school, reach these limits in three situations. The clients retry, so the guests only wait. The times come from a simulation. Players with accounts do not share a budget.',
    table(
      ['Situation', 'Wait'],
      [
        [
          'The guests list their matches at once, and the store is far away. A read counts as at least 4 KiB until it returns, or as an eighth of the largest state that any queue allows if that is more.',
          'At 150 ms from the store, an address reads up to 1,700 matches per second, or 430 if a queue allows 128 KiB. 144 lists of 20 tiny matches take 2 to 5 seconds. With such a queue, they take 7 to 11.',
        ],
        [
          'The guests reload at once, and their states are large. Each page requests its ticket, which costs the row of its match.',
          'The burst covers about 250 rows of 128 KiB. The last of 300 such guests can move after 4 to 7 seconds, or after 9 at 150 ms from the store.',
        ],
        [
          'The guests request the leaderboard, and its 100 players have the largest metadata, which makes it 1.2 MB.',
          "An address gets 28 responses at once, then 2.6 per second, and its spectators wait too. A socket's `watch('top')` costs no bytes.",
        ],
      ],
    ),
  )
}

function problem(name: ProblemCode | 'invalid_message' | 'invalid_argument'): string {
  const link = `[${code(name)}](errors.md#${name})`
  return isProblemCode(name) ? `${problemKind(name).status} ${link}` : link
}
