import type { ProblemCode } from '../../src/platform/http/problems.ts'

type Advice = readonly [meaning: string, action: string]

const TICKET_OPEN_ACTION = `Do not retry unchanged. Either continue with the open ticket, or close it and then repeat the request:

| The open ticket | To continue with it | To close it |
| --- | --- | --- |
| \`status\` is \`waiting\` | Wait for its match. | Cancel it with \`DELETE /game/players/{player_id}/ticket?number=N\`, where N is \`ticket.number\`. Keep a ticket that has \`from_backend\`, because your backend chose its skill and party. |
| \`status\` is \`matched\` | Play the match in \`ticket.match\`. | Leave the match or lobby with \`POST /game/matches/{match_id}/leave\`. |

In the JavaScript and C# clients, \`play\` replaces a waiting ticket by itself, and resumes a running match in the same queue. If it still fails with this code:

- Another call is pending, as after a double click. Await or abort that call.
- The player is in a live lobby, or in a live match of another queue. Continue with \`session.match\`, or call its \`leave()\` first.
- Your backend has put the player in another queue. Call \`play\` with that queue.`

/** The page lists the codes in this order, and takes their statuses and titles from `PROBLEM_KINDS`. */
export const ADVICE: Readonly<Record<ProblemCode, Advice>> = {
  invalid_request: [
    'A field, parameter or header is missing, unknown or out of range.',
    'Fix the problem that `detail` describes. `errors` lists any invalid fields.',
  ],
  invalid_json: ['The body cannot be parsed.', 'Send valid JSON.'],
  region_name_reserved: [
    "A regional server tried to register under the name of the main server's region.",
    'Give the regional server another `REGION`.',
  ],
  rejected: [
    'Your own [route or hook](../build/hooks.md) rejected the request. Your code can set any 4xx status for this error.',
    "Read `detail`, which is your code's message.",
  ],
  unauthorized: [
    'The token is missing, invalid, expired or revoked.',
    'Get a new [token](../operate/keys-and-tokens.md), and send it as `Authorization: Bearer TOKEN`.',
  ],
  forbidden: [
    'The token has the wrong role or belongs to another user or region, or this player may not make this change, as when only the host may.',
    'Read `detail`. The [HTTP API](http.md) lists the callers of each endpoint.',
  ],
  certificate_required: [
    'A [gossiper](../gossip/gossiper.md) accepts this request only from its peers.',
    "Present a certificate that the cluster's CA signed.",
  ],
  cross_site: [
    "A [gossiper](../gossip/gossiper.md) received the request from another site's page.",
    "Send it from the gossiper's own page, or from outside a browser.",
  ],
  not_found: [
    'This server has no such endpoint.',
    'Check the path. Some endpoints exist only on the main server, and an older server lacks the newer ones.',
  ],
  guests_disabled: [
    'The server does not create guests.',
    'Set [`GUESTS=true`](settings.md#guests), or get a token from your login service.',
  ],
  session_not_found: [
    'The session does not exist, was deleted, or belongs to another player.',
    'Check the ID, or start a new session.',
  ],
  region_not_found: ['No region has this name.', 'Use a name from `known_regions`.'],
  player_not_found: [
    'The player has never saved a score, or it was deleted.',
    'Treat the player as having no score.',
  ],
  ticket_not_found: [
    'The player has never had a ticket, or the last one has expired.',
    'Create a ticket with the `number` 1. To read a ticket without this error, add `?allow_missing=true`.',
  ],
  match_not_found: [
    'The match does not exist, is no longer stored, or the player is not a member. A spectator also gets this error if the rules do not export `spectate`.',
    'Check the ID.',
  ],
  lobby_not_found: [
    'The code is malformed, or no lobby has it in this queue and pool.',
    'Show the message, and let the player enter the code again. If the code is right, check the `queue` and `pool` that your game sends.',
  ],
  key_not_found: [
    'The [mesh node](../gossip/mesh.md) has no such key.',
    'Check the key. A key that was just set on another node may not have arrived yet.',
  ],
  unknown_member: [
    'The [mesh node](../gossip/mesh.md) knows no member with this name.',
    'List the names with `gamemesh members`.',
  ],
  method_not_allowed: [
    'The endpoint does not support this HTTP method.',
    'Use a method from the `Allow` header.',
  ],
  request_timeout: ['The server did not receive the whole request in time.', 'Retry.'],
  session_id_taken: [
    "The ID for the new session belongs to another user's session.",
    'Retry with a new `Idempotency-Key`.',
  ],
  active_session_exists: [
    '[`ACTIVE_SESSION_POLICY`](settings.md#active_session_policy) is `reject`, so the user cannot start a second session.',
    'Use the session whose ID is in `session_id`, or end it and start again.',
  ],
  session_ended: [
    'The session has exited or expired. The clients also throw this code if they stop while `play` is pending, and from later calls that need the session. The ticket then stays open, unless the game called `exit()`.',
    'Start a new session.',
  ],
  region_in_use: [
    'A region cannot be removed while one of its servers runs.',
    "Stop the region's servers, wait a few seconds, and try again.",
  ],
  ticket_open: [
    'A player has one ticket at a time, and this player is still waiting in a queue, or is in a live match or lobby. No new ticket was created. The response has the open ticket in `ticket`.',
    TICKET_OPEN_ACTION,
  ],
  ticket_number_used: [
    'The `number` belongs to an earlier ticket or to a different request, as after another tab created a ticket.',
    'Read the current ticket in `ticket`. If you still need a new one, repeat the request with `ticket.number` plus 1.',
  ],
  already_matched: [
    'The ticket cannot be canceled, because the player is already in a match or a lobby.',
    'Play the match in `ticket.match`, or leave it with `POST /game/matches/{match_id}/leave`.',
  ],
  too_many_matches: [
    'The player has reached the [limit](limits.md#asynchronous-matches) on open asynchronous matches and lobbies, or on the public ones of this queue in which they have not moved yet.',
    "Finish or leave one, or make a first move, as `detail` says. If a client's `open` throws this code, `close` another match first.",
  ],
  version_conflict: [
    'Someone changed the state after the `state_version` that you sent, or the member has made a newer change in the lobby. Nothing was applied.',
    'Reapply your change to the returned `state`. Send the result with the returned `state_version` and a new `update_id`. The clients do this for you.',
  ],
  version_too_old: [
    'The request is so old that the server no longer knows whether it applied this `update_id`.',
    'Check the returned `state` to see whether your change was applied, before you send it again.',
  ],
  match_ended: [
    'The match accepts no more moves or updates. Its chat closes five minutes later.',
    'Read the match to get its result.',
  ],
  match_not_started: [
    'The match is still a lobby, or it ended without having started.',
    'Wait for the host to start the lobby.',
  ],
  match_not_ended: [
    'A rematch was requested while the match was running.',
    'Request the rematch after the end.',
  ],
  lobby_full: ['The lobby or the requested team has no free seat.', 'Join another team or lobby.'],
  lobby_closed: [
    'The lobby has started or ended, the player was removed from it, it was [joined too many times](limits.md#lobbies), or it is too late for a rematch.',
    'Create or join another lobby.',
  ],
  settings_changed: [
    "The settings changed before this player's `ready` arrived.",
    'Show the new settings, and let the player confirm again.',
  ],
  not_enough_players: [
    "The lobby, or the match before a rematch, has fewer members than the queue's [`min_players`](queues.md#min_players), or a rematch must still [wait for the other players](../build/lobbies.md#start-without-everyone).",
    'Wait for more players before you start the lobby. Instead of a rematch, find a new match.',
  ],
  superseded: ['The match has ended, or has moved to another game server.', 'Stop this game server.'],
  payload_too_large: [
    'The body, or a state or result in it, exceeds its [limit](limits.md), or the body arrived in too many small pieces. A [mesh node](../gossip/mesh.md#limits) also returns this error if it is too full for a write.',
    'Send less data, or send the body at once. If a mesh node is full, write on another node.',
  ],
  uri_too_long: [
    'The URL exceeds its [limit](limits.md#requests).',
    'Shorten the URL, or send fewer query parameters.',
  ],
  unsupported_media_type: [
    'The body is not declared as JSON in UTF-8.',
    'Send `Content-Type: application/json`.',
  ],
  unsupported_encoding: ['The body is compressed.', 'Send the body without a `Content-Encoding`.'],
  expectation_failed: ["The server cannot meet the request's `Expect` header.", 'Remove the header.'],
  host_not_served: [
    'The `Host` header has a domain name that the server does not know.',
    'Add the name to [`ALLOWED_HOSTS`](settings.md#allowed_hosts).',
  ],
  illegal_move: [
    'Your [rules](../build/rules.md) returned an error, and nothing was changed.',
    "Show `detail`, which is the rules' message.",
  ],
  upgrade_required: [
    'The endpoint accepts only WebSocket handshakes.',
    'Connect with a WebSocket client. If you did, make your [reverse proxy](../operate/reverse-proxies.md) forward the `Upgrade` and `Connection` headers.',
  ],
  registry_full: [
    'The main server has reached its [limit](limits.md#cluster) on registered servers.',
    'Stop unused servers, and retry after their entries expire.',
  ],
  region_full: [
    'The start request went directly to a region that has reached its `REGION_CAPACITY`.',
    'Start the session in another region, or through the main server.',
  ],
  region_draining: [
    'The start request went directly to a region that is being drained.',
    'Start the session in another region, or through the main server.',
  ],
  too_many_players: [
    'A [gossiper](../gossip/gossiper.md) has reached its limit on players or on their total size.',
    'Update only existing players, and do not enlarge them. If the error names `--delta`, set it on every node.',
  ],
  too_many_streams: [
    'A [mesh node](../gossip/mesh.md) has too many open event streams.',
    'Close a stream, and retry.',
  ],
  rate_limited: [
    'The caller exceeded a rate limit, too many changes to one ticket or match are pending, or your rules are throttled because they take too much time. `limit` has the [name of the limit](limits.md#limit-names).',
    'Retry after `Retry-After`, and send the changes to a ticket or match one at a time. The clients retry for you.',
  ],
  cooldown: [
    'The player left a match early, [gave up a public seat before moving](../build/async-matches.md#idle-and-leaving-players), or was [matched too often](limits.md#matchmaking).',
    "Show the wait, which is in `Retry-After` or the client's `retryAfterMs`. Then create the ticket again.",
  ],
  too_many_uploads: [
    'The server is receiving too many request bodies at once.',
    'Retry after `Retry-After`.',
  ],
  headers_too_large: [
    'The headers exceed their [limit](limits.md#requests).',
    'Send fewer or smaller headers, for example by removing cookies.',
  ],
  internal: [
    'Gamemesh has a bug.',
    "Find the `request_id` in the server's log, and report the logged error.",
  ],
  hook_failed: [
    'One of your [hooks](../build/hooks.md) failed.',
    "Find the `request_id` in the server's log, and fix the hook.",
  ],
  rules_failed: [
    'Your [rules](../build/rules.md) threw an error, timed out or returned an invalid value. Nothing was changed, and the match continues.',
    "Find `the rules failed` in the server's log, and fix the rules. For an invalid move, return `{error}` instead of throwing.",
  ],
  store_unavailable: [
    'The server cannot reach Cassandra or the embedded store. Nothing was changed.',
    'Retry, preferably on another server. If the error persists, run [`gamemesh doctor`](cli.md#gamemesh-doctor).',
  ],
  outcome_unknown: [
    'A write was not confirmed, or the request failed after one of its writes, so **the request may have taken effect**. The clients throw this code if no server confirms an `update` within 30 seconds or a `move` within two minutes. They also throw it if an exit or another change to a ticket or match may have taken effect, and its retries end with a 503 or 429.',
    'Repeat the request unchanged, with the same `Idempotency-Key`, ticket `number`, or `update_id` and `state_version`, so that it is applied at most once. With a client, the next `change` event shows whether a move or an update was applied. After `play`, the player may be in the queue, so call `play` again until it succeeds or fails with a permanent error. In an asynchronous queue, check the list of matches first, because another call can start a second match.',
  ],
  deadline_exceeded: [
    'The request took longer than [`REQUEST_TIMEOUT_SECONDS`](settings.md#request_timeout_seconds).',
    'Repeat the request unchanged.',
  ],
  overloaded: [
    'The server or its store has too much work. Nothing was changed. If a limit has rejected the request, `limit` has its [name](limits.md#limit-names). A browser that requested a page gets an HTML page that retries by itself.',
    'Retry, preferably on another server. If the error persists, [add capacity](../operate/sizing.md).',
  ],
  match_not_running: [
    "The match is waiting for a game server, or this server's `MATCH_QUEUES` file lacks its queue or allocator.",
    'Retry. If the error persists, give every server the same file.',
  ],
  match_unsupported: [
    'A newer version of Gamemesh wrote the match or ticket.',
    'Retry on another server, and [upgrade](../operate/upgrading.md) this one.',
  ],
  no_region: [
    'Every region is full or unavailable.',
    'Retry. Check the regions with [`gamemesh regions list`](cli.md#gamemesh-regions-list), and add capacity if they are full.',
  ],
  shutting_down: [
    'The server is stopping, and **the request may have taken effect**.',
    'Repeat the request unchanged on another server, as after `outcome_unknown`.',
  ],
  not_saved: [
    'A [gossiper](../gossip/gossiper.md) applied the update only in memory.',
    "Check the gossiper's disk, and retry.",
  ],
  player_key_missing: [
    'The cluster requires authentication, but this server cannot verify tokens.',
    'Retry on another server. Set [`PLAYER_KEY`](settings.md#player_key) on this one, and restart it.',
  ],
  login_unavailable: [
    "The server has not loaded your login service's public keys yet.",
    'Retry. If the error persists, check that the server can reach the URL in `PLAYER_KEY`.',
  ],
  node_closed: ['The [mesh node](../gossip/mesh.md) or gossiper is stopping.', 'Use another node.'],
}

/** The codes that no HTTP response has. */
export const CLIENT_ADVICE: Readonly<Record<string, Advice>> = {
  invalid_argument: [
    "An argument of a client's method is invalid. Nothing was sent, and the client stays connected.",
    'Fix the argument that the message names.',
  ],
  save_failed: [
    "A [local game](../build/offline.md) cannot be saved, because the browser's storage is full or blocked. The game has stopped, and its last save is intact.",
    'Show the message. The player can free some space and reload, or play without a `storageKey`.',
  ],
  save_conflict: [
    'Another tab has opened this local game, or something else has changed its save. The game has stopped in this tab.',
    'Create a new `LocalGame`, or reload the page, to continue here with the latest save.',
  ],
  save_damaged: [
    'The save of a local game cannot be read. It has not been changed.',
    'If the player agrees, pass `resume: false` to replace it with a new match.',
  ],
  save_incompatible: [
    "The save of a local game comes from other rules, or from a version of Gamemesh with a newer format. The error's `cause` has the details, and the save has not been changed.",
    'If the player agrees, pass `resume: false` to replace it. If your rules can continue it, pass its `rulesVersion`.',
  ],
  unsupported_runtime: [
    'The JavaScript runtime has no global `WebSocket`.',
    'Use a browser, or Node 26 or later.',
  ],
  unreachable: [
    'No server responded within 30 seconds.',
    'Check the URLs and the network, and call the method again.',
  ],
  unexpected_response: [
    'The response did not come from a Gamemesh server.',
    'Check the URL, and any proxy in between.',
  ],
  unexpected_exception: [
    'The JavaScript client hit a bug, or the runtime lacks an API. The call was not retried.',
    "Read the error's `cause`, and check that the [runtime is supported](../clients/javascript.md#install).",
  ],
  ticket_timed_out: [
    "No match was found within the queue's [`timeout_seconds`](queues.md#timeout_seconds).",
    'Call `play` again.',
  ],
  ticket_canceled: [
    'Another tab, another device or an operator canceled the ticket.',
    "Return to your menu. Calling `play` again at once could cancel the other tab's ticket.",
  ],
  ticket_rejected: [
    'Your allocator or [rules](../build/rules.md) rejected the ticket.',
    "Show the message, and fix the ticket's `data` or `pool` before you call `play` again.",
  ],
  unsupported_message: [
    "The server does not know a WebSocket message or one of its fields. The session's `error` event has this code, and the session and its matches continue.",
    '[Upgrade](../operate/upgrading.md) the servers before you use the feature.',
  ],
  invalid_message: [
    "A WebSocket message has a value that is invalid, or that the server is too old to know. The session's `error` event has this code, and the session and its matches continue.",
    'Fix the field that the error names, or upgrade the servers.',
  ],
}
