extends RefCounted


## Returns the JSON object in [param bytes], or an empty dictionary if there is none.
static func parse_object(bytes: PackedByteArray) -> Dictionary:
	var json := JSON.new()
	if json.parse(bytes.get_string_from_utf8()) != OK or json.data is not Dictionary:
		return {}
	return _restore_integers(json.data)


# Godot parses every number as a float, so `3 in [3.0]` is false, and a URL would get "3.0".
static func _restore_integers(value: Variant) -> Variant:
	if value is float and value == int(value):
		return int(value)
	if value is Array:
		return value.map(_restore_integers)
	if value is Dictionary:
		for key: String in value:
			value[key] = _restore_integers(value[key])
	return value
