extends Control
## Draws the state that the starter's rules return from view().

signal column_pressed(column: int)

const COLUMNS := 7
const ROWS := 6
const BOARD_COLOR := Color("3452d4")
const HOLE_COLOR := Color("10152b")
const SEAT_COLORS: Array[Color] = [Color("ff6363"), Color("ffd54f")]

var view := {}:
	set(value):
		view = value
		queue_redraw()


func _gui_input(event: InputEvent) -> void:
	if event is InputEventMouseButton and event.pressed and event.button_index == MOUSE_BUTTON_LEFT:
		column_pressed.emit(int(event.position.x / size.x * COLUMNS))


func _draw() -> void:
	draw_rect(Rect2(Vector2.ZERO, size), BOARD_COLOR)
	var cell := size / Vector2(COLUMNS, ROWS)

	for column in COLUMNS:
		for row in ROWS:
			var center := Vector2(column + 0.5, ROWS - row - 0.5) * cell
			var seat: Variant = view.board[column][row] if view else null
			var color := HOLE_COLOR if seat == null else SEAT_COLORS[seat]
			draw_circle(center, cell.x * 0.4, color, true, -1.0, true)
			if {"column": column, "row": row} in view.get("winningLine", []):
				draw_circle(center, cell.x * 0.15, Color.WHITE, true, -1.0, true)
