class_name GamemeshResponse
extends RefCounted
## The outcome of a request.

## Empty on success. Otherwise, the server's error code, such as "illegal_move", or one of the
## add-on's own: "unreachable", "no_match" or "move_in_flight".
var code := ""
## Describes the error.
var detail := ""
var body := {}
var ok: bool:
	get:
		return code.is_empty()


static func failure(error_code: String, error_detail: String) -> GamemeshResponse:
	var response := GamemeshResponse.new()
	response.code = error_code
	response.detail = error_detail
	return response
