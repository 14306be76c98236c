extends Control

@onready var gamemesh: Gamemesh = $Gamemesh


func _ready() -> void:
	gamemesh.match_changed.connect(show_match)
	gamemesh.log_received.connect(show_log_entry)
	gamemesh.connection_changed.connect(show_connection)
	gamemesh.ticket_failed.connect(func(_status: String) -> void: offer_game("No opponent found"))
	gamemesh.disconnected.connect(func(_reason: String) -> void: offer_game("Disconnected"))
	%Board.column_pressed.connect(drop_disc)
	%Resign.pressed.connect(gamemesh.leave)
	%Play.pressed.connect(find_match)
	find_match()


func find_match() -> void:
	%Status.text = "Looking for an opponent…"
	%Detail.text = ""
	%Board.view = {}
	%Play.hide()

	var response := await gamemesh.start()
	if response.ok:
		response = await gamemesh.play("duel")
	if not response.ok:
		offer_game("You cannot play right now")
		%Detail.text = response.detail


func drop_disc(column: int) -> void:
	var response := await gamemesh.move(column)
	if not response.ok:
		%Detail.text = response.detail


func show_match(current: Dictionary) -> void:
	var view: Dictionary = current.get("state", {})
	%Board.view = view
	%Detail.text = ["You play red.", "You play yellow."][view.mySeat] if view else ""

	if gamemesh.is_playing():
		var opponent := "Computer" if view.get("hasComputer") else "Opponent"
		%Status.text = "Your turn" if gamemesh.is_my_turn() else opponent + "’s turn"
		%Play.hide()
		%Resign.show()
	elif current.get("result") == null:
		offer_game("Game over")
	elif current.result.winner == null:
		offer_game("Draw")
	else:
		offer_game("You win!" if current.result.winner == gamemesh.user_id else "You lose")


func show_log_entry(entry: Dictionary) -> void:
	print("log: ", JSON.stringify(entry.data))


func show_connection(is_online: bool) -> void:
	%Connection.text = "Online" if is_online else "Offline"


func offer_game(status: String) -> void:
	%Status.text = status
	%Resign.hide()
	%Play.show()
