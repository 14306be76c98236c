## A Gamemesh client for Godot 4, with sessions and matchmaking. Copy this file into your project.
## It implements the protocol in docs/client.md.
class_name Gamemesh
extends Node

## The score of one of the top 100 players changed. After connecting, this also fires with the current scores.
signal player_changed(id: String, score: int)
## A player left the top 100.
signal player_removed(id: String)
## The session moved to the given region.
signal moved(region: String)
## False while the client reconnects. The game can keep running, because the latest score is sent after reconnecting.
signal live_changed(is_live: bool)
## This client has stopped. The reason is "exited", "expired", "rejected" (the server rejected the connection)
## or "replaced" (the player opened too many newer connections).
signal ended(status: String)
## The player's ticket or its match changed. The first event can describe a ticket from an earlier run of the game.
## `ticket.status` is "waiting", "matched", "canceled", "timed_out" or "rejected". A matched ticket has a `match` with
## `status`, `teams` and `left`, plus `state` and `state_version`, or `epoch`, `server` and `join_token`.
signal ticket_changed(ticket: Dictionary)

@export var server := "http://localhost:8080"
## The player's token from your login service. Required if the servers have a PLAYER_KEY. Replace it before it expires.
var token := ""

var _session := {}
var _ticket := {"number": 0, "version": 0, "status": ""}
var _region_urls := {}
var _top := {}
var _socket := WebSocketPeer.new()
var _is_live := false
var _attempt := 0
var _open_at := 0
var _send_at := 0
var _ping_at := 0
var _heard_at := 0
var _score := 0
var _write := 0
var _highest_stamp := 0
var _clock_offset := 0
var _is_sent := true
var _is_saved := true
## Identifies the loop that repeats the unreachable report. Changing it ends the loop.
var _reporting := 0


func _ready() -> void:
	set_process(false)


## Starts a session, or resumes the player's active session. Returns false on failure.
func start(user_id: String) -> bool:
	var response := await _request(server + "/game/regions")
	for region in response.get("regions", []):
		_region_urls[region.region] = region.get("url", server)
	_session = await _request(server + "/game/start", {"user_id": user_id})
	if _session.is_empty():
		return false
	# Load the previous ticket, because each new ticket must use the next ticket number.
	_set_ticket(await _request(server + _ticket_path()))
	set_process(true)
	return true


## Sets the player's score. You can call it while reconnecting, because the latest score is resent.
func set_score(score: int) -> void:
	_score = score
	_write = 0
	_is_sent = false
	_is_saved = false


## Waits for the latest score to be saved, and then ends the session. You can also call it after `ended`.
## Returns false if the score is not stored within 30 s or no server confirms the exit.
func exit() -> bool:
	var deadline := Time.get_ticks_msec() + 30_000
	while not _is_saved and is_processing():
		if Time.get_ticks_msec() > deadline:
			return false
		await get_tree().process_frame
	for url in _urls():
		var response := await _request(url + "/game/exit", {"session_id": _session.session_id})
		if response.has("status"):
			_end(response.status)
			return true
	return false


## Joins a queue. `options` can have "skill", "pool", "party" and "latencies_ms".
## This and the following functions return "" on success, and otherwise an error code such as "ticket_open".
## The code "cooldown" means that the player must wait before joining again.
func play(queue: String, options := {}) -> String:
	var body := options.merged({"queue": queue, "number": int(_ticket.number) + 1})
	return await _call(HTTPClient.METHOD_PUT, _ticket_path(), body)


## Leaves the queue, even if `play` has not returned yet. Fails if the match has already started.
func cancel() -> String:
	var number := int(_ticket.number) + (0 if _ticket.status == "waiting" else 1)
	return await _call(HTTPClient.METHOD_DELETE, "%s?number=%d" % [_ticket_path(), number])


## Replaces the shared state at `state_version`. After "version_conflict", try again with the newer state.
func update_state(state_version: int, state: Variant) -> String:
	var update_id := Crypto.new().generate_random_bytes(16).hex_encode()
	var body := {"state_version": state_version, "state": state, "update_id": update_id}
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
	return current.get("status", "") == "running" and int(current.get("epoch", 0)) == epoch


func _process(_delta: float) -> void:
	var now := Time.get_ticks_msec()
	_socket.poll()
	while _socket.get_available_packet_count() > 0:
		_heard_at = now
		_receive(JSON.parse_string(_socket.get_packet().get_string_from_utf8()))
	if _socket.get_ready_state() == WebSocketPeer.STATE_CLOSED:
		_reopen(now)
	elif now > _heard_at + 10_000:
		# The server responds to every ping, so a long silence means that the connection is broken.
		_socket = WebSocketPeer.new()
	elif _socket.get_ready_state() == WebSocketPeer.STATE_OPEN:
		_talk(now)


func _talk(now: int) -> void:
	if not _is_live:
		_is_live = true
		_attempt = 0
		_is_sent = _is_saved
		_clock_offset = 0
		_send({"type": "watch", "players": "top"})
		live_changed.emit(true)
	if not _is_sent and now > _send_at:
		_send_at = now + 100
		_is_sent = true
		# A score is stamped once, with the server's time. Until that time is known, the stamp 0 requests it.
		if _write == 0 and _clock_offset != 0:
			_highest_stamp = maxi(_highest_stamp + 1, now + _clock_offset)
			_write = _highest_stamp
		_send({"type": "score", "score": _score, "write": _write})
	if now > _ping_at:
		_ping_at = now + 4_000
		_send({"type": "ping"})


func _reopen(now: int) -> void:
	var code := _socket.get_close_code()
	if code != -1:
		# A new peer has no close code, so each close is handled once.
		_socket = WebSocketPeer.new()
	match code:
		1000:
			_open_at = now + 5_000
			_fetch_final_status()
		4400, 4403, 4404:
			_end("rejected")
		4409:
			# Reconnecting would evict another connection of this player.
			_end("replaced")
		4429:
			# The server refills the player's rate limit in 2 s.
			_open_at = now + 2_000
	if _is_live:
		_is_live = false
		if is_processing() and code != 1000:
			live_changed.emit(false)
	if now < _open_at or not is_processing():
		return
	var urls := _urls()
	var url := urls[_attempt % urls.size()]
	_attempt += 1
	_open_at = now + mini(5_000, 100 << mini(_attempt, 6))
	_heard_at = now
	_socket = WebSocketPeer.new()
	_socket.inbound_buffer_size = 1 << 20
	_socket.handshake_headers = _headers()
	_socket.connect_to_url("ws%s/game/sessions/%s/live" % [url.substr(4), _session.session_id])


## Godot drops a message that arrives together with the close frame, such as the session's final state.
func _fetch_final_status() -> void:
	for url in _urls():
		var response := await _request(url + "/game/sessions/" + _session.session_id)
		if response.get("status", "active") != "active":
			_end(response.status)
			return


## Any server can serve the session, but a server in the session's region has the lowest latency.
func _urls() -> Array[String]:
	var urls: Array[String] = []
	var own: String = _session.get("url", _region_urls.get(_session.region, server))
	for url in [own, server] + _region_urls.values():
		if url not in urls:
			urls.append(url)
	return urls


func _set_saved(message: Dictionary) -> void:
	_clock_offset = int(message.time) - Time.get_ticks_msec()
	_highest_stamp = maxi(_highest_stamp, int(message.get("superseded_by", 0)))
	if _is_saved or int(message.write) != _write:
		return
	_is_saved = not message.get("resend", false)
	_is_sent = _is_saved
	_write = 0


func _receive(message: Dictionary) -> void:
	match message.type:
		"session":
			_set_session(message)
		"ticket":
			_set_ticket(message)
		"saved":
			_set_saved(message)
		"players":
			for player in message.players:
				_top[player.id] = true
				player_changed.emit(player.id, int(player.score))
			_remove_players(message.get("removed", []))
		"top":
			_remove_players(_top.keys().filter(func(id): return id not in message.ids))


func _remove_players(ids: Array) -> void:
	for id in ids:
		if _top.erase(id):
			player_removed.emit(id)


func _set_session(state: Dictionary) -> void:
	var before := _session
	_session = state
	if state.status != "active":
		_end(state.status)
	elif state.region != before.region:
		moved.emit(state.region)


## Responses and feed messages can arrive in any order, so only a newer ticket replaces the current one.
func _set_ticket(ticket: Dictionary) -> void:
	if ticket.has("number") and _versions(ticket) > _versions(_ticket):
		_ticket = ticket
		ticket_changed.emit(ticket)


func _versions(ticket: Dictionary) -> Array:
	return [int(ticket.version), int(ticket.get("match", {}).get("version", 0))]


func _ticket_path() -> String:
	return "/game/players/%s/ticket" % _session.user_id.uri_encode()


func _match_path(action: String) -> String:
	return "/game/matches/%s/%s" % [_ticket.get("match", {}).get("match_id", "none"), action]


func _end(status: String) -> void:
	if is_processing():
		set_process(false)
		_socket.close()
		ended.emit(status)


func _send(message: Dictionary) -> void:
	_socket.send_text(JSON.stringify(message))


## Retries an idempotent request on each server in turn, for up to 30 s. Returns "" or an error code.
func _call(method: HTTPClient.Method, path: String, body := {}) -> String:
	var deadline := Time.get_ticks_msec() + 30_000
	while Time.get_ticks_msec() < deadline:
		for url in _urls():
			var reply := await _fetch(method, url + path, body)
			# A cooldown can last minutes, and it applies on every server.
			if reply.json.get("code", "") == "cooldown":
				return "cooldown"
			if reply.http_status in range(200, 500) and reply.http_status != 429:
				# A 409 response includes the current ticket.
				_set_ticket(reply.json.get("ticket", reply.json))
				return "" if reply.http_status < 300 else reply.json.get("code", "unexpected_response")
		await get_tree().create_timer(1).timeout
	return "outcome_unknown"


## Sends a POST, or a GET if there is no body. Returns an empty dictionary on failure.
func _request(url: String, body := {}) -> Dictionary:
	var reply := await _fetch(HTTPClient.METHOD_POST if body else HTTPClient.METHOD_GET, url, body)
	return reply.json if reply.http_status in [200, 201] else {}


## Returns `http_status`, which is 0 after a network error, and `json`.
func _fetch(method: HTTPClient.Method, url: String, body: Dictionary) -> Dictionary:
	var request := HTTPRequest.new()
	request.timeout = 10
	add_child(request)
	var headers := _headers() + PackedStringArray(["Content-Type: application/json"])
	var status := 0
	var json := JSON.new()
	if request.request(url, headers, method, JSON.stringify(body) if body else "") == OK:
		var response: Array = await request.request_completed
		if response[0] == HTTPRequest.RESULT_SUCCESS:
			status = response[1]
			json.parse(response[3].get_string_from_utf8())
	request.queue_free()
	return {"http_status": status, "json": json.data if json.data is Dictionary else {}}


func _headers() -> PackedStringArray:
	return PackedStringArray([] if token.is_empty() else ["Authorization: Bearer " + token])
