## A game for ../main.ts. It prints the example's events, and runs each command that is written to COMMAND_FILE.
extends SceneTree

var client: Node = load("res://gamemesh.gd").new()


func _initialize() -> void:
	Engine.max_fps = 30
	client.servers.assign(OS.get_environment("SERVERS").split(","))
	client.connection_changed.connect(func(is_live: bool) -> void: print("live" if is_live else "reconnecting"))
	client.ended.connect(func(status: String) -> void: print("ended ", status))
	client.moved.connect(func(region: String) -> void: print("moved ", region))
	client.player_changed.connect(func(id: String, _score: int) -> void: print("player ", id))
	client.ticket_changed.connect(print_ticket)
	root.add_child(client)
	await process_frame
	await client.start(OS.get_environment("USER_ID"))
	var file := OS.get_environment("COMMAND_FILE")
	var score := 0
	while true:
		score += 1
		client.set_score(score)
		await process_frame
		if FileAccess.file_exists(file):
			var commands := FileAccess.get_file_as_string(file).split(";")
			DirAccess.remove_absolute(file)
			if commands[0] == "exit":
				break
			for command in commands:
				run(command)
	# A player usually quits from the pause menu.
	paused = true
	print("exit failed" if await client.exit() else "exit succeeded")


func run(command: String) -> void:
	var args := command.split(" ")
	var error := ""
	match args[0]:
		"watch":
			client.watch(args[1])
		"play":
			error = await client.play(args[1])
		"cancel":
			error = await client.cancel()
		"update":
			error = await client.update_state(int(args[1]), {"text": args[2]})
		"end":
			error = await client.end_match({"text": args[1]})
		"leave":
			error = await client.leave_match()
		"unreachable":
			error = await client.report_unreachable(int(args[1]))
	print(command, ": ", error if error else "ok")


func print_ticket(ticket: Dictionary) -> void:
	print("ticket %d %s" % [ticket.number, ticket.status])
	if ticket.status != "matched":
		return
	var current: Dictionary = ticket["match"]
	print("teams ", " vs ".join(current.teams.map(func(team: Array) -> String: return "+".join(team))))
	if current.get("state"):
		print("state %d %s" % [current.state_version, current.state.text])
	if current.has("join_token"):
		print("server %d %s %s" % [current.epoch, current.server.text, current.join_token])
	if current.get("result"):
		print("result ", current.result.text)
	if current.left:
		print("left ", "+".join(current.left))
