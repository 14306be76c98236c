// Admission control decides which requests a server takes on. Read this file first. It has three ideas.
//
// 1. Who pays (`allowance.ts`). Every request of a player is charged to that player. Anyone can create many guests, so
//    a guest's request is also charged to their address. If either cannot pay, the request gets 429 before it joins any
//    shared work, so one player's flood costs the others almost nothing. `rate-limiter.ts` charges for requests,
//    chat, sessions, tickets and sockets, `byte-budgets.ts` for bytes, and `move-gate.ts` for moves.
//
// 2. Who goes first (`deadlines.ts`). A request can wait in front of each resource that is scarce: the event loop
//    (`load-shedder.ts`), its sender's share of the link to the store (`transfer-windows.ts`), and the store itself
//    (`store-limit.ts`). These queues only order the work, and each has a separate lane for moves. A request gets 503
//    once it has waited for too long, or if its queue is full. A player's only move in flight has the longest deadline,
//    because rejecting it could cost the player their turn. `move-gate.ts` grants a move's privileges.
//
// 3. How loaded the server is (`server-load.ts`). One object samples the event loop and the store. Load alone rejects
//    only newcomers and the reads that no match needs (`newcomers.ts`), so that the running matches can finish.
//
// Suppose that Ann moves while 100 guests at her address request their lists of matches as fast as they can. The guests
// soon use up their address's allowance, and get 429. Ann is connected, so her reserve pays for her move. In each of
// the three queues, the move then passes the lists that are still waiting.
//
// Every rejection names its limit, from the list below. docs/reference/limits.md explains each name to a studio. A new
// limit needs a decision record that says why none of these serves.
import { type ProblemCode, RequestRejectedError } from '../../platform/http/problems.ts'

/**
 * Each limit has one owner, whose own traffic is what uses it up. For a guest, the owner of `transfer_window` is
 * the address instead. Clients and dashboards rely on these names, so a name never changes its meaning. A later version
 * may stop using a name, but must not reuse it for another limit.
 */
export const LIMIT_OWNERS = {
  player_requests: 'player',
  player_bytes: 'player',
  player_moves: 'player',
  player_chat: 'player',
  player_rules_time: 'player',
  player_sockets: 'player',
  socket_messages: 'player',
  guest_sessions: 'player',
  guest_tickets: 'player',
  pending_changes: 'player',
  lobby_updates: 'player',
  new_matches: 'player',
  unplayed_seats: 'player',
  user_queue: 'player',
  transfer_window: 'player',

  address_requests: 'address',
  address_bytes: 'address',
  address_sockets: 'address',
  address_guests: 'address',
  address_sessions: 'address',
  address_tickets: 'address',

  state_updates: 'match',
  game_server_requests: 'match',
  write_conflicts: 'match',
  match_chat: 'match',

  request_queue: 'server',
  download_queue: 'server',
  store_queue: 'server',
  disk_queue: 'server',
  move_wait: 'server',
  newcomers: 'server',
  rules_time: 'server',
  server_sockets: 'server',
  server_tickets: 'server',
  spectated_matches: 'server',
  consoles: 'server',
  region_capacity: 'server',
  known_servers: 'server',
} as const

export type LimitName = keyof typeof LIMIT_OWNERS

const DEFAULT_MESSAGE = 'The server is overloaded. Nothing was changed; try again.'

/**
 * A limit has rejected a request, and nothing was changed. The message is sent to the client. A queue shares one
 * instance among its rejections, because capturing a stack trace would double their cost.
 */
export class LimitError extends RequestRejectedError {
  readonly limit: LimitName
  override readonly retryAfterSeconds: number | undefined

  constructor(code: ProblemCode, limit: LimitName, message = DEFAULT_MESSAGE, retryAfterSeconds?: number) {
    super(code, message)
    this.limit = limit
    this.retryAfterSeconds = retryAfterSeconds
  }
}
