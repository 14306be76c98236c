import { INITIAL_LIMIT, MAX_LIMIT, MIN_LIMIT } from '../../src/backend/admission/adaptive-limit.ts'
import { LIMIT_OWNERS, type LimitName } from '../../src/backend/admission/admission.ts'
import { KIB_RATES, WINDOWS } from '../../src/backend/admission/byte-budgets.ts'
import * as deadlines from '../../src/backend/admission/deadlines.ts'
import { MAX_DOWNLOADS_UNDER_LOAD, MAX_QUEUE_LENGTH } from '../../src/backend/admission/load-shedder.ts'
import * as moves from '../../src/backend/admission/moves-in-flight.ts'
import * as rates from '../../src/backend/admission/rate-limiter.ts'
import { MAX_QUEUED_CALLS_PER_USER } from '../../src/backend/admission/user-queue.ts'
import { CONVERSATION_RATE } from '../../src/backend/chat/chat.ts'
import { MAX_CONSOLES } from '../../src/backend/console/console-feeds.ts'
import { MAX_MESSAGES_PER_SECOND } from '../../src/backend/live/feed.ts'
import { MAX_WAITING_LENGTH } from '../../src/backend/live/live-feeds.ts'
import { MAX_SOCKETS_PER_PLAYER } from '../../src/backend/live/player-sockets.ts'
import { CONTROL_FRAME_COST, FRAMES } from '../../src/backend/live/web-sockets.ts'
import { MAX_UNPLAYED_SEATS } from '../../src/backend/matches/async/async-match.ts'
import { UPDATE_BURST, UPDATE_INTERVAL_MS } from '../../src/backend/matches/lobbies/lobby-update.ts'
import { MOVES_PER_SECOND } from '../../src/backend/matches/match-config.ts'
import { MAX_ATTEMPTS } from '../../src/backend/matches/match-rows.ts'
import { SAVES_PER_SECOND, UPDATES_PER_SECOND } from '../../src/backend/matches/match-state.ts'
import { CALLER_SHARE, QUEUE_SHARE } from '../../src/backend/matches/rules/time-budget.ts'
import { MAX_SPECTATED_MATCHES } from '../../src/backend/matches/spectators/spectator-cache.ts'
import { MAX_QUEUED_BY_OTHERS, MAX_QUEUED_PER_PLAYER } from '../../src/backend/matches/writes/limits.ts'
import { MAX_WITHOUT_FEED } from '../../src/backend/matchmaking/followed-tickets.ts'
import { MATCH_BURST, MATCH_INTERVAL_MS } from '../../src/backend/matchmaking/player-history.ts'
import { MAX_KNOWN_SERVERS } from '../../src/backend/regions/discovery/known-servers.ts'
import { MAX_QUEUE_LENGTH as MAX_DISK_WRITES } from '../../src/backend/storage/embedded/group-commit.ts'
import { blocks, code, table } from './markdown.ts'
import { byteRate, bytes, count, percent, rate, time } from './units.ts'

interface LimitRow {
  /** The status of the response, or the close code of the socket. */
  readonly response: string
  readonly protects: string
  readonly size: string
  readonly advice: string
}

const TRY_ACCOUNTS = 'Check `TRUST_PROXY`. Give a larger group accounts.'
const ADD_SERVERS = 'Add servers or CPU time.'

const LIMITS: Readonly<Record<LimitName, LimitRow>> = {
  player_requests: {
    response: '429 or 4429',
    protects: "The server's CPU time, from one player's requests and messages",
    size: `${rate(rates.REQUESTS.player)}, in [units](#cost-of-a-request)`,
    advice: 'Look for a loop in your game. Use events instead of polling.',
  },
  player_bytes: {
    response: '429 or 4429',
    protects: "The link to the store, from one player's matches, logs and scores",
    size: `${byteRate(KIB_RATES.player)}. See [what counts](#bytes-of-a-request). A socket's watches and scores wait instead.`,
    advice: 'Make the state smaller, or fetch fewer matches.',
  },
  player_moves: {
    response: '429',
    protects: "The opponents' moves, from a flood of moves",
    size: `${MOVES_PER_SECOND} per second, including illegal ones and retries. The legal moves that your backend sends for a player have the same limit.`,
    advice: 'Combine rapid inputs into one move.',
  },
  player_chat: {
    response: '429',
    protects: "The other members, from one player's chat",
    size: `${rate(rates.CHAT.player)}. Chat does not count toward \`player_requests\`.`,
    advice: 'Keep the text in the input field, so that the player can send it again.',
  },
  player_rules_time: {
    response: '429',
    protects: 'Other players, from one whose moves or views are slow in the rules',
    size: `${percent(CALLER_SHARE)} of the server's time. Such a player is also the first to be rejected when their queue's share is used up.`,
    advice:
      '[Make the rules faster](../build/rules.md#stay-within-the-time-limits) for the input of that player.',
  },
  player_sockets: {
    response: '4429',
    protects: "The server's sockets, from one player's reconnects",
    size: `${MAX_SOCKETS_PER_PLAYER} that wait to be admitted. A player can also have ${MAX_SOCKETS_PER_PLAYER} open ones, and a further one closes the oldest with 4409.`,
    advice: 'Use one session object for the whole game.',
  },
  socket_messages: {
    response: '4429',
    protects: "The server's CPU time, from a flood on one socket",
    size: `Frames: ${rate(FRAMES)}, and a WebSocket ping counts as ${CONTROL_FRAME_COST}. Messages of a game server or an operator: ${MAX_MESSAGES_PER_SECOND} per second. Messages that follow the token before the socket is admitted: ${bytes(MAX_WAITING_LENGTH)}.`,
    advice: 'Send fewer messages. A game server can use several sockets, or HTTP.',
  },
  guest_sessions: {
    response: '429',
    protects: "The address's new sessions, from one guest",
    size: rate(rates.STORED.sessions.player),
    advice: 'Keep the session between matches.',
  },
  guest_tickets: {
    response: '429',
    protects: "The address's new tickets, from one guest",
    size: rate(rates.STORED.tickets.player),
    advice: 'Look for a loop that searches and cancels.',
  },
  pending_changes: {
    response: '429',
    protects:
      "A match's or ticket's queue, and the queries for lists of lobbies, from one player's overlapping requests",
    size: `${MAX_QUEUED_PER_PLAYER} at a time, or fewer if the player's moves are slow or log a lot. A waiting move and its copies have the same limit, beyond which the oldest copy is rejected. Game servers and operators share ${count(MAX_QUEUED_BY_OTHERS)}. Only one request for a list of lobbies can wait.`,
    advice: 'Wait for each response before the next request, as the clients do.',
  },
  lobby_updates: {
    response: '429',
    protects: "A lobby, from one member's changes",
    size: rate({ burstUnits: UPDATE_BURST, msPerUnit: UPDATE_INTERVAL_MS }),
    advice: 'Send a setting when the player confirms it, and not on each keystroke.',
  },
  new_matches: {
    response: '429',
    protects: 'Opponents, from a player who keeps joining and leaving matches',
    size: `${rate({ burstUnits: MATCH_BURST, msPerUnit: MATCH_INTERVAL_MS })}, plus a [wait after leaving early](#matchmaking)`,
    advice: 'Show the wait to the player. The code is `cooldown`.',
  },
  unplayed_seats: {
    response: '429',
    protects: 'Opponents in asynchronous matches, from a player who takes seats and gives them up',
    size: `${MAX_UNPLAYED_SEATS} [public seats without a move](#asynchronous-matches)`,
    advice: 'Show the wait to the player. The code is `cooldown`.',
  },
  user_queue: {
    response: '503',
    protects: "The store, from conflicting changes to one user's sessions",
    size: `${count(MAX_QUEUED_CALLS_PER_USER)} waiting requests`,
    advice: 'Look for a script or load test that uses one `user_id` for everyone.',
  },
  transfer_window: {
    response: '503',
    protects: 'Moves, from a burst of large reads or writes on a slow link to the store',
    size: `${bytes(WINDOWS.read.maxBytes)} of reads in flight for each account, or for all guests at one address. Further reads wait for up to ${time(deadlines.MAX_WINDOW_WAIT_MS)}. Writes have separate windows. Once the [reserve](#bytes-of-a-request) is used up, ${bytes(WINDOWS.change.maxBytes)} can be in flight, and further writes wait for up to ${time(deadlines.MAX_CHANGE_WAIT_MS)}. A player's only move in flight keeps waiting.`,
    advice:
      'Make the state smaller, or run the server closer to the store. If guests get it behind a proxy, set `TRUST_PROXY`.',
  },

  address_requests: {
    response: '429 or 4429',
    protects: "The server's CPU time, from the requests and messages of many guests",
    size: `${rate(rates.REQUESTS.address)}, in [units](#cost-of-a-request). Each connected guest first uses a reserve of ${rate(rates.REQUESTS.reserve)}. Chat messages have a separate allowance of the same size.`,
    advice: TRY_ACCOUNTS,
  },
  address_bytes: {
    response: '429 or 4429',
    protects: 'The link to the store, from the [bytes](#bytes-of-a-request) of many guests',
    size: `${byteRate(KIB_RATES.address)}. Connected guests can still move with their reserves. Spectators and the leaderboard have a separate budget of the same size, which is enough for about 45 spectators of a 64 KiB view.`,
    advice: `${TRY_ACCOUNTS} Make the state smaller.`,
  },
  address_sockets: {
    response: '429 or 4429',
    protects: "The server's sockets, from one address",
    size: `${percent(rates.MAX_SOCKET_SHARE)} of \`MAX_WEBSOCKETS\`, up to ${count(rates.MAX_SOCKETS)}. As many again can be unauthenticated or closing, which includes other players who send their token in the first message.`,
    advice: TRY_ACCOUNTS,
  },
  address_guests: {
    response: '429',
    protects: 'The limits per player, from a person who keeps creating guests',
    size: rate(rates.NEW_GUESTS),
    advice: "Check `TRUST_PROXY`, and that your game keeps the guest's token.",
  },
  address_sessions: {
    response: '429',
    protects: 'The store, from new sessions',
    size: rate(rates.STORED.sessions.address),
    advice: TRY_ACCOUNTS,
  },
  address_tickets: {
    response: '429',
    protects: 'The store, from new tickets, including those for lobbies and rematches',
    size: `${rate(rates.STORED.tickets.address)}. Retries do not count, and a ticket that finds no match makes the next one free.`,
    advice: TRY_ACCOUNTS,
  },

  state_updates: {
    response: '429',
    protects: "The store, from updates of one match's state",
    size: `${UPDATES_PER_SECOND} per second for a shared state, or ${SAVES_PER_SECOND} for a game server's saves`,
    advice: 'Send updates less often.',
  },
  game_server_requests: {
    response: '429',
    protects: "The server's CPU time, from the requests with one `server_token`",
    size: rate(rates.REQUESTS.player),
    advice: 'Look for a loop in your game server.',
  },
  write_conflicts: {
    response: '503',
    protects: 'The store, from servers that keep writing one match or ticket at the same time',
    size: `${MAX_ATTEMPTS} attempts for each request for a ticket or a lobby's start. Moves and state updates retry until their deadlines.`,
    advice: 'Nothing, unless it lasts. Then look for a loop that changes one match or ticket.',
  },
  match_chat: {
    response: '429',
    protects: "The server's CPU time, from the chat of one large match",
    size: `${rate(CONVERSATION_RATE)}, where a message counts once for each member. Messages from other servers count too, and are dropped beyond the limit.`,
    advice: 'Look for a flood, and reject its senders in `beforeChat`.',
  },

  request_queue: {
    response: '503',
    protects: "The server's event loop, from more requests than it can finish",
    size: `${count(MAX_QUEUE_LENGTH)} requests. Each waits for up to ${percent(deadlines.MAX_WAIT_RATIO)} of [\`REQUEST_TIMEOUT_SECONDS\`](settings.md#request_timeout_seconds), or ${percent(deadlines.MAX_IDLE_WAIT_RATIO)} for a spectator's poll.`,
    advice: ADD_SERVERS,
  },
  download_queue: {
    response: '503',
    protects: "Moves, from downloads of the game's files",
    size: `${MAX_DOWNLOADS_UNDER_LOAD} at a time while other requests are waiting, not counting those that wait for a slow client. The others wait for up to ${time(deadlines.MAX_DOWNLOAD_WAIT_MS)}.`,
    advice: 'Serve the files from a CDN.',
  },
  store_queue: {
    response: '503',
    protects: 'The store, from more calls than it can finish',
    size: `${MIN_LIMIT} to ${count(MAX_LIMIT)} calls in flight, starting at ${INITIAL_LIMIT} and adapting to the store's latency. Others wait for up to ${percent(deadlines.MAX_WAIT_RATIO)} of their remaining time, and at most ${time(deadlines.MAX_STORE_WAIT_MS)}. A player's only move in flight keeps waiting.`,
    advice: 'Add capacity to the store. See [the runbook](../operate/runbook.md#gamemeshstoreoverloaded).',
  },
  disk_queue: {
    response: '503',
    protects: "The server's memory, from writes that wait for the embedded store's disk",
    size: `${count(MAX_DISK_WRITES)} writes`,
    advice: 'Check the disk at `DATA_DIR`.',
  },
  move_wait: {
    response: '503',
    protects: "A player's next turn, from a move that they have given up on",
    size: `${time(moves.CLIENT_PATIENCE_MS)}, or until the sender disconnects. The move is then rejected if the state has changed.`,
    advice: `The client sends the move again. If this lasts, the server is overloaded. ${ADD_SERVERS}`,
  },
  newcomers: {
    response: '503',
    protects:
      'Running matches, from new sessions and tickets, match lists, spectators and the leaderboard. A player in a queue, lobby or live match can still start a session.',
    size: `Applies while the server is saturated, and ${moves.MIN_DELAYED_MOVES} moves have waited for ${time(moves.MIN_DELAY_MS)}`,
    advice: `${ADD_SERVERS} If you also see \`store_queue\`, add capacity to the store instead.`,
  },
  rules_time: {
    response: '429',
    protects: 'Other matches, from slow rules',
    size: `${percent(QUEUE_SHARE)} of the server's time for a queue's [slow calls](#rules). It also applies if a call gets too little CPU time on a busy machine. A player's only move in flight waits instead.`,
    advice: '[Make the rules faster](../build/rules.md#stay-within-the-time-limits).',
  },
  server_sockets: {
    response: '503',
    protects: "The server's memory, from sockets",
    size: '[`MAX_WEBSOCKETS`](settings.md#max_websockets)',
    advice: 'Add servers, or raise the setting.',
  },
  server_tickets: {
    response: '503',
    protects: 'The store, from the polls for tickets whose players have no socket',
    size: `${count(MAX_WITHOUT_FEED)} tickets`,
    advice: 'Add servers, or have the players connect a socket.',
  },
  spectated_matches: {
    response: '503',
    protects: "The store and the server's memory, from spectators",
    size: `${count(MAX_SPECTATED_MATCHES)} matches, or fewer if they have both large views and many players`,
    advice: 'Add servers.',
  },
  consoles: {
    response: '503',
    protects: "The server's CPU time, from open consoles",
    size: count(MAX_CONSOLES),
    advice: 'Close a console.',
  },
  region_capacity: {
    response: '429 or 503',
    protects: 'A region, from more sessions than you allow',
    size: '[`REGION_CAPACITY`](settings.md#region_capacity)',
    advice: 'Add servers, or raise the setting. The code is `region_full` or `no_region`.',
  },
  known_servers: {
    response: '429',
    protects: "The main server's memory, from registrations",
    size: `${count(MAX_KNOWN_SERVERS)} servers`,
    advice: 'Look for servers that register under ever new names. The code is `registry_full`.',
  },
}

const OWNERS = [
  {
    owner: 'player',
    title: 'Rate limits per player',
    introduction:
      'Game servers and operators are exempt from the limits on requests and bytes. Without `PLAYER_KEY`, bytes are not limited, requests count only on WebSockets, and illegal moves count only as messages.',
  },
  {
    owner: 'address',
    title: 'Guests',
    introduction:
      "The guests at one address share these limits, in addition to the limits per player. An IPv6 /56 network counts as one address. Behind a proxy, set [`TRUST_PROXY`](settings.md#trust_proxy), or all guests share the limits of the proxy's address. A guest's reserve of requests starts empty when the guest connects.",
  },
  { owner: 'match', title: 'Limits per match' },
  {
    owner: 'server',
    title: 'Limits per server',
    introduction: `Everyone shares these limits. A player's only move in flight waits for up to ${time(deadlines.MAX_MOVE_WAIT_MS)}. Before then, only \`move_wait\` or a full \`request_queue\` can reject it.`,
  },
]

export function limitNames(): string {
  const rowsOf = (owner: string) =>
    Object.entries(LIMITS)
      .filter(([name]) => LIMIT_OWNERS[name as LimitName] === owner)
      .map(([name, { response, protects, size, advice }]) => [code(name), response, protects, size, advice])

  return blocks(
    '## Limit names',
    'If a limit causes a 429 or 503, the error has its name in `limit`. If it closes a WebSocket with 4429, the reason starts with the name. The metric `gamemesh_limit_rejections_total` counts each name, and the server logs each one at most once a minute.',
    '```json\n{"status": 429, "code": "rate_limited", "limit": "player_moves", "detail": "A player can send at most 5 moves per second, including illegal ones."}\n```',
    'The clients wait and retry, so a few rejections do no harm. Unless a row says otherwise, the code is [`rate_limited`](errors.md#rate_limited) for 429, and [`overloaded`](errors.md#overloaded) for 503. A name never changes its meaning, but a later version may add names, or stop using one. An error without a name has another cause, such as an outage or a timeout.',
    "A request pays its units, waits for the event loop, pays its bytes, and then waits for its window and for the store. The first limit that it exceeds rejects it, and a player's own limit comes before that of their address. Each server counts separately, except for the limits that are stored in a match or a ticket. If the regions reject a forwarded start, the main server's `no_region` has the name of a region's limit, and both servers count it.",
    ...OWNERS.map(({ owner, title, introduction }) =>
      blocks(
        `### ${title}`,
        introduction,
        table(['Name', 'Response', 'Protects', 'Size', 'What to do'], rowsOf(owner)),
      ),
    ),
  )
}
