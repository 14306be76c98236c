import { errorMessage } from '../base/errors.ts'
import { version } from '../platform/version.ts'
import { closestMatch } from './flags.ts'
import { BrokenPipeError } from './line-sink.ts'
import { CONTROL_COMMANDS, isControlCommand } from './mesh/commands.ts'
import { EXIT_FAILED, EXIT_OK, EXIT_USAGE, SHELL_COMMAND, printNotice } from './terminal.ts'

type RunCommand = (argv: readonly string[]) => number | Promise<number>

/** Commands are imported lazily, so that each one starts quickly and loads only the code that it needs. */
const COMMANDS: Readonly<Record<string, () => Promise<RunCommand>>> = {
  new: async () => (await import('./new/new.ts')).newProject,
  up: async () => (await import('./up/up.ts')).up,
  // `gamemesh up` runs this command to add players to the console's demo.
  'demo-players': async () => (await import('./up/demo-players.ts')).demoPlayers,
  serve: async () => (await import('./start.ts')).serve,
  sessions: async () => (await import('./api/sessions.ts')).sessions,
  matches: async () => (await import('./api/matches.ts')).matches,
  regions: async () => (await import('./api/regions.ts')).regions,
  top: async () => (await import('./api/top.ts')).top,
  doctor: async () => (await import('./doctor.ts')).doctor,
  records: async () => (await import('./records.ts')).records,
  start: async () => (await import('./start.ts')).start,
  backup: async () => (await import('./backup.ts')).backup,
  'finish-restore': async () => (await import('./finish-restore.ts')).finishRestore,
  export: async () => (await import('./transfer/export.ts')).exportData,
  import: async () => (await import('./transfer/import.ts')).importData,
  settings: async () => (await import('./settings.ts')).settings,
  secret: async () => (await import('./secret.ts')).secret,
  token: async () => (await import('./token.ts')).token,
  gossiper: async () => (await import('./gossiper.ts')).gossiper,
  node: async () => (await import('./mesh/node.ts')).node,
  playtest: async () => (await import('./playtest/playtest.ts')).playtest,
  loadtest: async () => (await import('./loadtest/loadtest.ts')).loadtest,
  sim: async () => (await import('./sim/sim.ts')).sim,
  maelstrom: async () => (await import('./glomers/maelstrom.ts')).maelstrom,
  glomers: async () => (await import('./glomers/glomers.ts')).glomers,
}

async function loadCommand(name: string): Promise<RunCommand | undefined> {
  if (isControlCommand(name)) {
    const { runControlCommand } = await import('./mesh/control-command.ts')
    return (argv) => runControlCommand(name, argv)
  }
  return Object.hasOwn(COMMANDS, name) ? COMMANDS[name]?.() : undefined
}

const HELP = `Gamemesh is a backend for turn-based and party games whose matches outlast any server.

Usage: gamemesh <command> [flags]

Build a game:
  new        create a game from the template
  playtest   find bugs in a rules module by playing random games
  loadtest   measure how many players your game holds, and what they see when a region fails

Run servers:
  up         run main, eu and us on this machine with an embedded store
  serve      run one server, configured by the environment or .env
  start      same as "serve" if IS_MAIN, REGION, MAIN_SERVER_URL or CASSANDRA_HOSTS is set, otherwise "up"

Manage a cluster:
  sessions   list, show and end sessions
  matches    list, show, debug, end and fail over matches, and print their logs
  regions    list, drain, undrain and remove regions
  top        show a live overview of the cluster
  doctor     check the configuration, the store, the regions and the servers
  records    list and remove the stored records that this version cannot read
  token      issue, list and revoke tokens for game servers and operators
  secret     renew the cluster secret
  settings   show or change the stored session policy and TTL
  backup     copy an embedded store while the servers run
  finish-restore
             prepare a store that was restored from a backup
  export     write a stopped cluster's data to a file
  import     load that file into a new store, either embedded or Cassandra

  These commands use the store that the environment or .env specifies. If there is none, they use the cluster
  that "gamemesh start" is running in this directory.

Gossip:
  gossiper   share player scores between nodes over HTTP
  node       run a mesh node
  members    list the members that a running node knows; "members --help" also describes status, get, set,
             delete, keys, watch, broadcast, events, query, rtt, stats, meta and leave

Simulate and test:
  sim        simulate gossip, the mesh engine or session placement
  maelstrom  run a node that speaks the Maelstrom protocol on stdin and stdout
  glomers    test any Maelstrom node against the Gossip Glomers challenges

Flags:
  -h, --help      show this help; "gamemesh <command> --help" shows a command's flags
  -v, --version   show the version

Environment variables are described in docs/reference/settings.md.
`

async function run([name = '', ...argv]: readonly string[]): Promise<number> {
  if (/^(-h|--?help)$/.test(name)) {
    process.stdout.write(HELP)
    return EXIT_OK
  }
  if (/^(-v|--?version)$/.test(name)) {
    process.stdout.write(`${version()}\n`)
    return EXIT_OK
  }
  const command = await loadCommand(name)
  if (command) return command(argv)
  const similar = closestMatch(name, [...Object.keys(COMMANDS), ...Object.keys(CONTROL_COMMANDS)])
  const problem = name === '' ? 'no command was given' : `unknown command: ${name}`
  const hint = similar === undefined ? '' : `; did you mean "${similar}"?`
  printNotice(`${problem}${hint}; "${SHELL_COMMAND} --help" lists the commands`)
  return EXIT_USAGE
}

/** Runs a command line, and returns its exit status. */
export async function runCli(args: readonly string[]): Promise<number> {
  try {
    return await run(args)
  } catch (error) {
    if (error instanceof BrokenPipeError) return EXIT_OK
    printNotice(errorMessage(error))
    return EXIT_FAILED
  }
}
