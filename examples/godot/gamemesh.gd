## A Gamemesh client for Godot 4, with sessions and matchmaking. Copy this file into your project.
## It implements the basics of docs/reference/protocol.md. Unlike the C# client in packages/csharp, it does not:
## - measure latency, so it starts the session through the first address that responds;
## - hedge requests or keep a retry budget, so it tries one server at a time, with backoff;
## - leave a server that responds but cannot save scores, or return to the session's region;
## - poll or resume tickets, or support lobbies, moves, asynchronous matches and score metadata.
class_name Gamemesh
extends Node

## A watched player's score changed. After connecting, this also fires with the current scores.
signal player_changed(user_id: String, score: int)
## A watched player's score was deleted, or the player left the top 100.
signal player_removed(user_id: String)
## The server rejected a score or another message, and the session continues. A score is not sent again.
signal message_rejected(code: String, detail: String)
## The session relocated to the given region.
signal moved(region: String)
## False while the client reconnects. The game can keep running, because the latest score is sent after reconnecting.
signal connection_changed(is_live: bool)
## This client has stopped. The reason is "exited", "expired", "rejected" (the server rejected the connection),
## "replaced" (the player opened too many newer connections) or "restored" (the cluster was restored from a backup).
signal ended(reason: String)
## The player's ticket or its match changed. The first event can describe a ticket from an earlier run of the game.
## `ticket.status` is "waiting", "matched", "canceled", "timed_out" or "rejected". A matched ticket has a `match` with
## `status`, `teams` and `left`, plus `state` and `state_version`, or `epoch`, `server` and `join_token`.
signal ticket_changed(ticket: Dictionary)

## The version of Gamemesh that this file came with.
const VERSION := "0.1.0"
## A newer server can send other session statuses, but only these are final.
const FINAL_STATUSES := ["exited", "expired"]

## Pass addresses at two or more sites, so that players can connect while one site is down.
@export var servers: Array[String] = ["http://localhost:8080"]
## The player's token from your login service. Required if the servers have a PLAYER_KEY. Replace it before it expires.
var token := "":
	set(value):
		token = value
		_send_token()

var _session := {}
var _ticket := {"number": 0, "version": 0, "status": ""}
## The last match that the socket delivered, which a "state" message builds on.
var _feed_match := {}
var _region_urls := {}
## The addresses that failed, most recent last.
var _failed := []
var _watch: Variant = null
var _watched := {}
var _socket: WebSocketPeer
var _socket_url := ""
var _is_open := false
var _is_live := false
var _was_token_rejected := false
var _failures := 0
var _open_at := 0
var _send_at := 0
var _received_at := 0
## When the connection attempt or the ping times out, or 0 if neither is in flight.
var _timeout_at := 0
var _score := 0
var _write := 0
var _highest_stamp := 0
var _clock_offset := 0
var _is_sent := true
var _is_saved := true
## Identifies the loop that repeats the unreachable report. Changing it ends the loop.
var _reporting := 0


func _ready() -> void:
	# The connection must keep working while the game is paused.
	process_mode = Node.PROCESS_MODE_ALWAYS
	set_process(false)


## Starts a session, or resumes the player's active session.
## Like every function that returns a string, it returns "" on success, and otherwise an error code.
func start(user_id: String) -> String:
	var response := await _request(HTTPClient.METHOD_GET, "/game/regions")
	if response.has("error"):
		return response.error
	for region in response.get("regions", []):
		if region.has("url"):
			_region_urls[region.region] = region.url
	var started := await _request(HTTPClient.METHOD_POST, "/game/start", {"user_id": user_id})
	if started.has("error"):
		return started.error
	_session = started
	_socket = null
	_is_open = false
	_is_live = false
	_was_token_rejected = false
	_open_at = 0
	# Load the previous ticket, because each new ticket must use the next ticket number.
	await _call(HTTPClient.METHOD_GET, _ticket_path())
	set_process(true)
	return ""


## Selects the players for `player_changed`: "top" for the 100 best, or an array of up to 100 user IDs.
func watch(players: Variant) -> void:
	_watch = players
	if _is_live and _watch != null:
		_send({"type": "watch", "players": _watch})


## Sets the player's score. You can call it while reconnecting, because the latest score is resent.
func set_score(score: int) -> void:
	_score = score
	_write = 0
	_is_sent = false
	_is_saved = false


## Waits for the latest score to be saved, and then ends the session. You can also call it after `ended`.
## Fails if the score is not stored within 30 s or no server confirms the exit.
func exit() -> String:
	var deadline := Time.get_ticks_msec() + 30_000
	while not _is_saved and is_processing():
		if Time.get_ticks_msec() > deadline:
			return "outcome_unknown"
		await get_tree().process_frame
	var response := await _request(HTTPClient.METHOD_POST, "/game/exit", {"session_id": _session.session_id})
	if not response.has("error"):
		_end(response.status)
	return response.get("error", "")


## Joins a queue. `options` can have "skill", "pool", "party" and "latencies_ms".
## The code "cooldown" means that the player must wait before joining again.
func play(queue: String, options := {}) -> String:
	var body := options.merged({"queue": queue, "number": int(_ticket.number) + 1})
	return await _call(HTTPClient.METHOD_PUT, _ticket_path(), body)


## Leaves the queue, even if `play` has not returned yet. Fails if the match has already started.
func cancel() -> String:
	var number := int(_ticket.number) + (1 if _ticket.status in ["", "matched", "canceled", "timed_out", "rejected"] else 0)
	return await _call(HTTPClient.METHOD_DELETE, "%s?number=%d" % [_ticket_path(), number])


## Replaces the shared state at `state_version`. After "version_conflict", try again with the newer state.
func update_state(state_version: int, state: Variant) -> String:
	var body := {"state_version": state_version, "state": state, "update_id": _random_id()}
	return await _call(HTTPClient.METHOD_PUT, _match_path("state"), body)


## Ends a shared-state match for all members.
func end_match(result: Variant = null) -> String:
	return await _call(HTTPClient.METHOD_POST, _match_path("end"), {"result": result})


func leave_match() -> String:
	return await _call(HTTPClient.METHOD_POST, _match_path("leave"), {"user_id": _session.user_id})


## Call this if you cannot connect to the game server of this epoch, and keep trying to connect.
## It repeats the report until the match fails over or you call `report_connected`.
func report_unreachable(epoch: int) -> String:
	if not _is_running_on(epoch):
		return ""
	_reporting += 1
	var loop := _reporting
	var path := _match_path("unreachable")
	while is_processing() and _reporting == loop and _match_path("unreachable") == path and _is_running_on(epoch):
		var error := await _call(HTTPClient.METHOD_POST, path, {"epoch": epoch, "user_id": _session.user_id})
		if error not in ["", "outcome_unknown"]:
			return error
		await get_tree().create_timer(2).timeout
	return ""


## Call this when the game has connected to its game server.
func report_connected() -> void:
	_reporting += 1


func _is_running_on(epoch: int) -> bool:
	var current: Dictionary = _ticket.get("match", {})
	return current.get("status", "ended") not in ["lobby", "placing", "ended"] and int(current.get("epoch", 0)) == epoch


func _process(_delta: float) -> void:
	var now := Time.get_ticks_msec()
	if _socket == null:
		if now >= _open_at:
			_open(now)
		return
	_socket.poll()
	if _socket.get_ready_state() == WebSocketPeer.STATE_OPEN and not _is_open:
		_is_open = true
		_send_token()
	while is_processing() and _socket.get_available_packet_count() > 0:
		_received_at = now
		_timeout_at = 0
		_set_live(true)
		_receive(JSON.parse_string(_socket.get_packet().get_string_from_utf8()))
	if _socket.get_ready_state() == WebSocketPeer.STATE_CLOSED or (_timeout_at > 0 and now > _timeout_at):
		_handle_close(now)
	elif _is_live:
		_send_pending(now)


func _open(now: int) -> void:
	_socket_url = _urls()[0]
	var path := "/game/sessions/%s/live?after=0" % _session.session_id
	path += "&client=godot&client_version=" + VERSION
	if _session.has("generation"):
		path += "&generation=%d" % int(_session.generation)
	# The server relocates the session only if it cannot reach the session's region either.
	if _region_urls.get(_session.region, _socket_url) != _socket_url:
		path += "&unreachable=" + _session.region
	# A server whose store is slow can take several seconds to send its first message.
	_timeout_at = now + 7_000
	_socket = WebSocketPeer.new()
	_socket.inbound_buffer_size = 1 << 20
	_socket.connect_to_url("ws" + _socket_url.substr(4) + path)


func _set_live(is_live: bool) -> void:
	if is_live == _is_live:
		return
	_is_live = is_live
	if is_live:
		_was_token_rejected = false
		_is_sent = _is_saved
		_clock_offset = 0
		watch(_watch)
	connection_changed.emit(is_live)


func _send_pending(now: int) -> void:
	# A server that accepts the connection and then closes it must not reset the backoff.
	if now > _open_at + 10_000:
		_failures = 0
	if not _is_sent and now > _send_at:
		_send_at = now + 100
		_is_sent = true
		# A score is stamped once, with the server's time. Until that time is known, the stamp 0 requests it.
		if _write == 0 and _clock_offset != 0:
			_highest_stamp = maxi(_highest_stamp + 1, now + _clock_offset)
			_write = _highest_stamp
		_send({"type": "score", "score": _score, "write": _write})
	if _timeout_at == 0 and now > _received_at + 1_500:
		_timeout_at = now + 1_500
		_send({"type": "ping"})


func _handle_close(now: int) -> void:
	var code := _socket.get_close_code()
	# If a working connection breaks, the player's network may be the cause, so its server gets one more attempt.
	if _timeout_at > 0 or _failures > 0 or code == 1012:
		_mark_failed(_socket_url)
	_open_at = now + _backoff_ms(_failures)
	_failures += 1
	match code:
		1000:
			_open_at += 5_000
			_fetch_final_status()
		1009, 4400, 4403, 4404:
			_end("rejected")
		4401:
			if _was_token_rejected:
				_end("rejected")
			_was_token_rejected = true
		4409:
			# Reconnecting would evict another connection of this player.
			_end("replaced")
		4410:
			# The restored ticket can have a lower version.
			_ticket = {"number": 0, "version": 0, "status": ""}
			_end("restored")
		4429:
			# The server refills the player's rate limit in 2 s.
			_open_at += 2_000
	_socket = null
	_is_open = false
	if is_processing() and code != 1000:
		_set_live(false)
	_is_live = false


## Godot drops a message that arrives together with the close frame, such as the session's final state.
func _fetch_final_status() -> void:
	var response := await _request(HTTPClient.METHOD_GET, "/game/sessions/" + _session.session_id)
	if not response.has("error") and response.status in FINAL_STATUSES:
		_end(response.status)


## Any server can serve the session, but a server in the session's region has the lowest latency.
func _urls() -> Array:
	var own: String = _region_urls.get(_session.get("region"), servers[0])
	return ([own] + servers + _region_urls.values()).filter(func(url): return url not in _failed) + _failed


func _mark_failed(url: String) -> void:
	_failed.erase(url)
	_failed.append(url)


## The jitter keeps the players of a failed server from all retrying at once.
func _backoff_ms(failures: int) -> int:
	return int(mini(5_000, 100 << mini(failures, 6)) * randf_range(0.5, 1.0))


func _handle_saved(message: Dictionary) -> void:
	_clock_offset = int(message.time) - Time.get_ticks_msec()
	_highest_stamp = maxi(_highest_stamp, int(message.get("superseded_by", 0)))
	if _is_saved or int(message.write) != _write:
		return
	_is_saved = not message.get("resend", false)
	_is_sent = _is_saved
	_write = 0


## Other types, such as `pong` and `busy`, only show that the server is up, so the client keeps waiting.
func _receive(message: Dictionary) -> void:
	match message.type:
		"session":
			_set_session(message)
		"ticket":
			_feed_match = message.get("match", {})
			_set_ticket(message)
		"match":
			_set_match(message["match"])
		"state":
			message.erase("type")
			_set_match(_feed_match.merged(message, true))
		"saved":
			_handle_saved(message)
		"error":
			_is_saved = _is_saved or int(message.get("write", -1)) == _write
			message_rejected.emit(message.code, message.detail)
		"players":
			for player in message.players:
				_watched[player.id] = true
				player_changed.emit(player.id, int(player.score))
			_remove_players(message.get("removed", []))
		"top":
			_remove_players(_watched.keys().filter(func(id): return id not in message.ids))


func _remove_players(ids: Array) -> void:
	for id in ids:
		if _watched.erase(id):
			player_removed.emit(id)


func _set_session(state: Dictionary) -> void:
	var before := _session
	if state.version < before.get("version", 0):
		return
	_session = state
	if state.has("url"):
		_region_urls[state.region] = state.url
	if state.status in FINAL_STATUSES:
		_end(state.status)
	elif state.region != before.region:
		moved.emit(state.region)


## Responses and feed messages can arrive in any order, so only a newer ticket replaces the current one.
func _set_ticket(ticket: Dictionary) -> void:
	if ticket.has("number") and _versions(ticket) > _versions(_ticket):
		_ticket = ticket
		ticket_changed.emit(ticket)


func _set_match(latest: Dictionary) -> void:
	_feed_match = latest
	if latest.match_id == _ticket.get("match", {}).get("match_id"):
		_set_ticket(_ticket.merged({"match": latest}, true))


func _versions(ticket: Dictionary) -> Array:
	return [int(ticket.version), int(ticket.get("match", {}).get("version", 0))]


func _ticket_path() -> String:
	return "/game/players/%s/ticket" % _session.user_id.uri_encode()


func _match_path(action: String) -> String:
	return "/game/matches/%s/%s" % [_ticket.get("match", {}).get("match_id", "none"), action]


func _end(status: String) -> void:
	if is_processing():
		set_process(false)
		if _socket:
			_socket.close()
		ended.emit(status)


func _send(message: Dictionary) -> void:
	if _socket and _socket.get_ready_state() == WebSocketPeer.STATE_OPEN:
		_socket.send_text(JSON.stringify(message))


## The token is a message, because a web export cannot set handshake headers.
func _send_token() -> void:
	if token:
		_send({"type": "token", "token": token})


func _random_id() -> String:
	return Crypto.new().generate_random_bytes(16).hex_encode()


func _call(method: HTTPClient.Method, path: String, body := {}) -> String:
	var response := await _request(method, path, body)
	# A 409 response includes the current ticket.
	_set_ticket(response.get("ticket", response))
	return response.get("error", "")


## Retries a request on each server in turn, for up to 30 s. After a failure, the result has an `error` code.
func _request(method: HTTPClient.Method, path: String, body := {}) -> Dictionary:
	var deadline := Time.get_ticks_msec() + 30_000
	var key := _random_id()
	var failures := 0
	while true:
		var url: String = _urls()[0]
		var reply := await _fetch(method, url + path, body, key)
		var code: String = reply.json.get("code", "")
		if reply.http_status in [200, 201] and reply.json:
			_failed.erase(url)
			return reply.json
		# A cooldown can last minutes, and it applies on every server.
		if code == "cooldown" or (code and reply.http_status < 500 and reply.http_status not in [408, 429]):
			return reply.json.merged({"error": code})
		if code != "rate_limited":
			_mark_failed(url)
		var wait_ms := maxi(_backoff_ms(failures), int(reply.retry_after * randf_range(1_000, 1_500)))
		if Time.get_ticks_msec() + wait_ms > deadline:
			break
		failures += 1
		await get_tree().create_timer(wait_ms / 1_000.0).timeout
	return {"error": "outcome_unknown"}


## Returns `http_status`, which is 0 after a network error, `json`, and `retry_after` in seconds.
func _fetch(method: HTTPClient.Method, url: String, body: Dictionary, key: String) -> Dictionary:
	var request := HTTPRequest.new()
	request.timeout = 5
	add_child(request)
	var headers := PackedStringArray(["Content-Type: application/json", "Idempotency-Key: " + key])
	if token:
		headers.append("Authorization: Bearer " + token)
	var reply := {"http_status": 0, "json": {}, "retry_after": 0}
	if request.request(url, headers, method, JSON.stringify(body) if body else "") == OK:
		var response: Array = await request.request_completed
		var json := JSON.new()
		if json.parse(response[3].get_string_from_utf8()) == OK and json.data is Dictionary:
			reply.http_status = response[1]
			reply.json = json.data
		for header in response[2]:
			if header.to_lower().begins_with("retry-after:"):
				reply.retry_after = header.get_slice(":", 1).to_int()
	request.queue_free()
	return reply
