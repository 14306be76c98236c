import { errorMessage } from '../base/errors.ts'
import { version } from '../platform/version.ts'
import { closestMatch } from './flags.ts'
import { stopWithParent } from './signals.ts'
import { BrokenPipeError } from './line-sink.ts'
import { CONTROL_COMMANDS, isControlCommand } from './mesh/commands.ts'
import {
  EXIT_FAILED,
  EXIT_OK,
  EXIT_USAGE,
  SHELL_COMMAND,
  printNotice,
  handleOutputErrors,
} from './terminal.ts'

type RunCommand = (argv: readonly string[]) => number | Promise<number>

/** Each command loads its own part alone: a test bench starts dozens of nodes at once, and a server needs no simulator. */
const COMMANDS: Readonly<Record<string, () => Promise<RunCommand>>> = {
  up: async () => (await import('./up/up.ts')).up,
  // Started by `up` for the demonstration on its first page.
  'demo-players': async () => (await import('./up/demo-players.ts')).demoPlayers,
  serve: async () => (await import('./start.ts')).serve,
  top: async () => (await import('./top.ts')).top,
  doctor: async () => (await import('./doctor.ts')).doctor,
  start: async () => (await import('./start.ts')).start,
  backup: async () => (await import('./backup.ts')).backup,
  rules: async () => (await import('./rules.ts')).rules,
  secret: async () => (await import('./access.ts')).secret,
  token: async () => (await import('./token.ts')).token,
  gossiper: async () => (await import('./gossiper.ts')).gossiper,
  node: async () => (await import('./mesh/node.ts')).node,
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

const HELP = `Gamemesh places players' game sessions in the best region and never loses one.

Usage: gamemesh <command> [flags]        "gamemesh <command> --help" lists the flags of a command

Commands:
  up       run main, eu and us on this machine, with sessions in an embedded store
  serve    run the one server that the environment (or .env) describes
  start    "serve" if IS_MAIN, REGION, MAIN_SERVER_URL or CASSANDRA_HOSTS is set, else "up"
  top      show the cluster in the terminal, as the first page of a server does
  doctor   check the configuration, the store, regions and servers
  rules    show by which policy and time limit the store keeps sessions, or change them
  backup   copy the sessions of an embedded store to a folder, while servers run
  token    issue, list and revoke tokens for game servers and operators
  secret   renew the secret by which servers and operators prove themselves

  gossiper  share players' scores between nodes by gossip, over HTTP

  node     be a node of the mesh
  members  of a running node, and status, get, set, delete, keys, watch, broadcast, events, query, rtt, stats,
           meta, leave; "members --help" explains them

  sim      simulate gossip among any number of nodes, the real engine on a virtual network, or the whole
           backend with faults

  maelstrom  be a node that speaks the Maelstrom protocol on stdin and stdout
  glomers    test nodes that speak it, ours or others

  -h, --help        show this text
  -v, --version     show the version

All variables: docs/configuration.md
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
  const problem = name === '' ? 'a command is missing' : `unknown command: ${name}`
  const hint = similar === undefined ? '' : `; did you mean "${similar}"?`
  printNotice(`${problem}${hint}; "${SHELL_COMMAND} --help" lists the commands`)
  return EXIT_USAGE
}

/** Everything is closed before this. It ends a process that a forgotten handle would keep alive. */
const FORCE_EXIT_MS = 3000

stopWithParent()
handleOutputErrors()
const status = await run(process.argv.slice(2)).catch((error: unknown) => {
  if (error instanceof BrokenPipeError) return EXIT_OK
  printNotice(errorMessage(error))
  return EXIT_FAILED
})
process.exitCode ||= status
setTimeout(() => process.exit(), FORCE_EXIT_MS).unref()
