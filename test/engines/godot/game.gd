## A game for ../main.ts. It prints the example's events, and exits the session once the file EXIT_FILE exists.
extends SceneTree


func _initialize() -> void:
	Engine.max_fps = 30
	var mesh: Node = load("res://gamemesh.gd").new()
	mesh.server = OS.get_environment("SERVER")
	mesh.live_changed.connect(func(is_live: bool) -> void: print("live" if is_live else "reconnecting"))
	mesh.ended.connect(func(status: String) -> void: print("ended ", status))
	root.add_child(mesh)
	await process_frame
	await mesh.start(OS.get_environment("USER_ID"))
	var score := 0
	while not FileAccess.file_exists(OS.get_environment("EXIT_FILE")):
		score += 1
		mesh.set_score(score)
		await process_frame
	print("exit succeeded" if await mesh.exit() else "exit failed")
