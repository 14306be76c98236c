extends Node
## Keeps a session's WebSocket open, and moves it to the next server after a failure.

signal received(message: Dictionary)
signal connection_changed(is_online: bool)
## The socket will not reconnect.
signal closed(reason: String)

const Api := preload("api.gd")
const Json := preload("json.gd")

const CONNECT_SECONDS := 7.0
## During a restart, a proxy's TLS handshakes pile up, and a new attempt would only add another.
const RESTART_CONNECT_SECONDS := 20.0
const RESTART_CLOSE_CODE := 1012
## Signs of life extend an attempt only for this long after its start.
const MAX_QUEUED_SECONDS := 60.0
## The match clock resumes soon after a restart, so a player in a match must return quickly.
const URGENT_BACKOFF_SECONDS := 1.2
const IDLE_SECONDS := 1.5
## On a slow network, a large message takes seconds to arrive, and a pong would wait behind it. The
## server announces such a message, and pings then pause until it arrives or for this long.
const DOWNLOAD_SECONDS := 5.0
## Pings would only add to a busy server's load, so they pause for this long after "busy".
const BUSY_SECONDS := 4.0
const PING_SECONDS := 2.0
const GIVE_UP_SECONDS := 120.0
## Godot's default of 64 KiB may be too small for the messages that arrive within one frame.
const BUFFER_BYTES := 1 << 20
const FINAL_CLOSE_CODES := {
	1000: "ended",
	4404: "ended",
	4410: "ended",
	1009: "invalid",
	4400: "invalid",
	4401: "unauthorized",
	4403: "unauthorized",
	4409: "replaced",
}

enum State { CLOSED, WAITING, CONNECTING, QUEUED, ONLINE, PINGING }

## The server of the latest connection.
var address := ""

var _api: Api
var _is_playing: Callable
var _path := ""
var _peer: WebSocketPeer
var _state := State.CLOSED
## When the current state times out.
var _deadline := 0.0
var _attempt_started_at := 0.0
var _is_only_server_restarting := false
var _failures := 0
var _first_failure_at := 0.0


func _init(api: Api, is_playing: Callable) -> void:
	_api = api
	_is_playing = is_playing


func _process(_delta: float) -> void:
	# Reading comes first, so that a slow frame is not mistaken for a silent server.
	if _peer:
		_poll()
	if _state != State.CLOSED and Api.now() >= _deadline:
		_handle_timeout()


func open(path: String) -> void:
	_path = path
	_failures = 0
	_disconnect(State.WAITING, 0.0)


func close() -> void:
	_disconnect(State.CLOSED, 0.0)


func is_online() -> bool:
	return _state in [State.ONLINE, State.PINGING]


func _poll() -> void:
	_peer.poll()
	if _state == State.CONNECTING and _peer.get_ready_state() == WebSocketPeer.STATE_OPEN:
		_is_only_server_restarting = false
		_enter(State.QUEUED, CONNECT_SECONDS)
		_peer.send_text(JSON.stringify({"type": "token", "token": _api.token}))

	# A signal's handler may close the socket.
	while _peer and _peer.get_available_packet_count() > 0:
		_handle_message(Json.parse_object(_peer.get_packet()))

	if _peer and _peer.get_ready_state() == WebSocketPeer.STATE_CLOSED:
		var code := _peer.get_close_code()
		if code == RESTART_CLOSE_CODE:
			_is_only_server_restarting = _api.addresses.size() == 1
		if code in FINAL_CLOSE_CODES:
			_give_up(FINAL_CLOSE_CODES[code])
		else:
			_fail_over()


func _handle_message(message: Dictionary) -> void:
	if message.get("type") == "queued":
		# A new attempt would go to the end of the server's queue.
		if Api.now() - _attempt_started_at < MAX_QUEUED_SECONDS:
			_enter(State.QUEUED, CONNECT_SECONDS)
		return

	# The requests that have waited go to the server that admitted the socket.
	if _state == State.QUEUED:
		_api.prefer_address(address)
	# A server that accepts sockets only to close them must not reset the backoff.
	if message.get("type") in ["pong", "state", "busy"]:
		_failures = 0
	if message.get("type") == "busy":
		_api.busy_until = Api.now() + BUSY_SECONDS
	var ping_after := DOWNLOAD_SECONDS if message.get("type") == "large_message" else IDLE_SECONDS
	_enter(State.ONLINE, maxf(ping_after, _api.busy_until - Api.now()))
	received.emit(message)


func _handle_timeout() -> void:
	match _state:
		State.WAITING:
			_connect_to_server()
		State.ONLINE:
			_peer.send_text('{"type":"ping"}')
			_enter(State.PINGING, PING_SECONDS)
		_:
			_fail_over()


func _connect_to_server() -> void:
	address = _api.addresses[0]
	var url := "ws" + address.trim_prefix("http") + _path + "&queued=true"
	if _is_playing.call():
		url += "&playing=true"

	_attempt_started_at = Api.now()
	_peer = WebSocketPeer.new()
	_peer.inbound_buffer_size = BUFFER_BYTES
	var seconds := RESTART_CONNECT_SECONDS if _is_only_server_restarting else CONNECT_SECONDS
	_enter(State.CONNECTING, seconds)
	if _peer.connect_to_url(url) != OK:
		_fail_over()


func _fail_over() -> void:
	if _failures == 0:
		_first_failure_at = Api.now()
	if Api.now() - _first_failure_at > GIVE_UP_SECONDS:
		_give_up("unreachable")
		return

	_api.report_failure(address)
	# A server that opens sockets only to close them is overloaded, so it gets the full backoff.
	var is_urgent: bool = _state == State.CONNECTING and _is_playing.call()
	var max_seconds := URGENT_BACKOFF_SECONDS if is_urgent else Api.MAX_BACKOFF_SECONDS
	var wait := Api.backoff_seconds(_failures, max_seconds)
	_failures += 1
	_disconnect(State.WAITING, wait)


func _give_up(reason: String) -> void:
	close()
	closed.emit(reason)


func _disconnect(state: State, seconds: float) -> void:
	# Releasing the peer drops its connection. A frozen server would never finish a close handshake.
	_peer = null
	_enter(state, seconds)


func _enter(state: State, seconds: float) -> void:
	var was_online := is_online()
	_state = state
	_deadline = Api.now() + seconds
	_api.is_reconnecting = _failures > 0 and state != State.CLOSED and not is_online()
	_api.is_queued = _api.is_reconnecting and state == State.QUEUED
	_api.online_address = address if is_online() else ""
	if is_online() != was_online:
		connection_changed.emit(is_online())
