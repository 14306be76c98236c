extends SceneTree
## Runs the example's main scene, clicks what stdin names, and prints what the scene shows.

var scene: Control = load("res://main.tscn").instantiate()
var gamemesh: Gamemesh = scene.get_node("Gamemesh")
var reader := Thread.new()
var last_report := ""


func _initialize() -> void:
	gamemesh.servers = OS.get_cmdline_user_args()
	gamemesh.match_changed.connect(report_end)
	root.add_child(scene)
	reader.start(read_commands)


func _process(_delta: float) -> bool:
	var report := JSON.stringify({
		"status": scene.get_node("%Status").text,
		"detail": scene.get_node("%Detail").text,
		"board": scene.get_node("%Board").view.get("board"),
		"userId": gamemesh.user_id,
		"server": gamemesh.connected_server(),
		"result": gamemesh.current_match.get("result"),
	})
	if report != last_report:
		print("scene: ", report)
		last_report = report
	return false


func report_end(current: Dictionary) -> void:
	if current.status == "ended":
		print("ended: ", JSON.stringify(current.match_id))


func read_commands() -> void:
	var line := OS.read_string_from_stdin()
	while line:
		run.call_deferred(line.strip_edges())
		line = OS.read_string_from_stdin()
	quit.call_deferred()


## A command is a column from 1 to 7, a button's name, or a call that the scene has no button for.
func run(command: String) -> void:
	if command.is_valid_int():
		click(scene.get_node("%Board"), (command.to_int() - 0.5) / 7)
	elif command == "play_and_cancel":
		gamemesh.play("duel")
		run("cancel")
	elif gamemesh.has_method(command):
		var response: GamemeshResponse = await gamemesh.call(command)
		print(command, ": ", JSON.stringify(response.code))
	else:
		click(scene.get_node("%" + command), 0.5)


func click(control: Control, x: float) -> void:
	for pressed: bool in [true, false]:
		var event := InputEventMouseButton.new()
		event.button_index = MOUSE_BUTTON_LEFT
		event.pressed = pressed
		event.position = control.global_position + control.size * Vector2(x, 0.5)
		root.push_input(event, true)
