extends Node
## Sends HTTP requests, and retries them on other servers. The socket uses the same addresses.

const Json := preload("json.gd")

const ATTEMPT_SECONDS := 5.0
## A busy server keeps a move in its queue, so another copy would only add to its load.
const MOVE_ATTEMPT_SECONDS := 30.0
const REQUEST_SECONDS := 30.0
const MOVE_SECONDS := 120.0
const FIRST_BACKOFF_SECONDS := 0.1
const MAX_BACKOFF_SECONDS := 5.0
const FINAL_CODES: Array[String] = ["cooldown", "rules_failed"]
## A 503 with any other code means that its attempt has changed nothing.
const INCONCLUSIVE_CODES: Array[String] = ["outcome_unknown", "shutting_down", "unreachable"]

var token := ""
## The first address is the current one.
var addresses: Array[String] = []
## True from a failure of the socket until a server admits the next one.
var is_reconnecting := false
## True while that next socket is open and waiting for its turn.
var is_queued := false
## The server of the socket, or an empty string while the socket is offline.
var online_address := ""
## When that server's last "busy" message expires.
var busy_until := 0.0


static func now() -> float:
	return Time.get_ticks_msec() / 1000.0


## The jitter keeps the players of a failed server from reaching the next one all at once.
static func backoff_seconds(failures: int, max_seconds := MAX_BACKOFF_SECONDS) -> float:
	var seconds := minf(FIRST_BACKOFF_SECONDS * pow(2, failures), max_seconds)
	return seconds * randf_range(0.5, 1.0)


func add_address(address: String) -> void:
	if address.trim_suffix("/") not in addresses:
		addresses.append(address.trim_suffix("/"))


func prefer_address(address: String) -> void:
	addresses.erase(address.trim_suffix("/"))
	addresses.push_front(address.trim_suffix("/"))


## Moves the address to the end. Idempotent, so concurrent failures do not skip a healthy server.
func report_failure(address: String) -> void:
	addresses.erase(address)
	addresses.append(address)


func sleep(seconds: float) -> void:
	# The timer ignores the game's pause and time scale.
	await get_tree().create_timer(seconds, true, false, true).timeout


func request(
	method: HTTPClient.Method, path: String, body: Variant = null, is_move := false
) -> GamemeshResponse:
	var json := "" if body == null else JSON.stringify(body, "", false, true)
	var deadline := now() + (MOVE_SECONDS if is_move else REQUEST_SECONDS)
	var failures := 0
	var may_have_taken_effect := false
	var response: GamemeshResponse

	# A move can wait only at the socket's server, because only the socket shows that it is alive.
	if is_move and online_address:
		prefer_address(online_address)

	while true:
		# Requests must not compete with a reconnect. Unless the socket is queued, the first attempt
		# goes ahead, because the network may block only sockets.
		while (is_queued or (is_reconnecting and failures > 0)) and now() < deadline:
			await get_tree().process_frame

		var address := addresses[0]
		var attempt := await _attempt(method, address, path, json, is_move)
		response = attempt.to_response()
		if not attempt.is_retryable() or response.code in FINAL_CODES:
			break

		# A rejection says that nothing was changed, but that holds only for its own attempt.
		var reports_no_change: bool = (
			attempt.status == 429
			or (attempt.status == 503 and response.code not in INCONCLUSIVE_CODES)
		)
		if not reports_no_change:
			may_have_taken_effect = true

		# If all players of a busy server tried the next one, they would overload that one too.
		if response.code != "overloaded" or now() >= busy_until:
			report_failure(address)
		var retry_after := attempt.retry_after_seconds() * randf_range(1.0, 1.5)
		var wait := maxf(backoff_seconds(failures), retry_after)
		if now() + wait > deadline:
			if may_have_taken_effect and reports_no_change and _is_tracked(method, path):
				var detail := "The request may have taken effect."
				response = GamemeshResponse.failure("outcome_unknown", detail)
			break
		failures += 1
		await sleep(wait)

	return response


## A failed start or login keeps its error, which says why the player cannot get in.
func _is_tracked(method: HTTPClient.Method, path: String) -> bool:
	return method != HTTPClient.METHOD_GET and path not in ["/game/start", "/game/guests"]


func _attempt(
	method: HTTPClient.Method, address: String, path: String, json: String, may_wait: bool
) -> Attempt:
	var headers := PackedStringArray(["Content-Type: application/json"])
	if token:
		headers.append("Authorization: Bearer " + token)

	var attempt := Attempt.new()
	var http := HTTPRequest.new()
	http.request_completed.connect(attempt.finish)
	add_child(http)

	var started_at := now()
	var is_sent := http.request(address + path, headers, method, json) == OK
	while is_sent and not attempt.is_finished:
		# Whatever breaks the socket may break this request too, even if the socket then reconnects.
		may_wait = may_wait and address == online_address
		if now() - started_at > (MOVE_ATTEMPT_SECONDS if may_wait else ATTEMPT_SECONDS):
			break
		await get_tree().process_frame
	http.queue_free()
	return attempt


class Attempt:
	## 0 after a network error or a timeout.
	var status := 0
	var headers := PackedStringArray()
	var body := {}
	var is_finished := false

	func finish(result: int, code: int, lines: PackedStringArray, bytes: PackedByteArray) -> void:
		is_finished = true
		if result == HTTPRequest.RESULT_SUCCESS:
			status = code
			headers = lines
			body = Json.parse_object(bytes)

	func is_retryable() -> bool:
		return status in [0, 408, 429] or status >= 500

	func retry_after_seconds() -> float:
		for header in headers:
			if header.to_lower().begins_with("retry-after:"):
				return header.get_slice(":", 1).to_float()
		return 0.0

	func to_response() -> GamemeshResponse:
		var response := GamemeshResponse.new()
		response.body = body
		# A proxy's response may have no JSON.
		if status < 200 or status >= 300 or body.is_empty():
			response.code = body.get("code", "unreachable")
			response.detail = body.get("detail", "The server is unreachable.")
		return response
