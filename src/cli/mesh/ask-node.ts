import { securitySettings } from '../../mesh-node/config.ts'
import { address, jsonOrText, keyAndJson, list, whole } from '../../platform/config/parsers.ts'
import type { SettingValues } from '../../platform/config/settings.ts'
import { type Command, type CommandLine, type Flags, parseInput, runCommand } from '../flags.ts'
import { onStopSignals } from '../signals.ts'
import { EXIT_FAILED, EXIT_OK, tell } from '../terminal.ts'
import { CONTROL_COMMANDS, type ControlCommand } from './commands.ts'
import { type MeshCall, MeshClient } from './node-client.ts'
import { openLayer } from './open-layer.ts'
import { showAnswer, showLine } from './show-answer.ts'

const MOST = 999_999

const FLAGS = {
  addr: { form: 'HOST:PORT', parse: address, default: 'localhost:8081', about: 'the node' },
  json: { about: 'the answer as JSON; of watch and events one value per line' },
  lines: {
    of: ['members'],
    about: 'a line "Member: <name> <address>" for each that is alive or suspicious, as "node members" has it',
  },
  rounds: { of: ['events'], about: 'a span of a trace for each exchange too' },
  ttl: {
    of: ['broadcast'],
    form: 'HOPS',
    parse: whole(0, MOST),
    shownDefault: 'everywhere',
    about: 'how far it travels',
  },
  to: {
    of: ['query'],
    form: 'MEMBER,…',
    parse: list,
    many: true,
    shownDefault: 'all',
    about: 'the nodes to ask',
  },
  timeoutMs: { of: ['query'], form: 'N', parse: whole(0, MOST), default: '5000', about: 'how long to wait' },
  ...securitySettings,
} satisfies Flags

type FlagValues = SettingValues<typeof FLAGS>

const LIST = Object.entries<{ readonly words?: string; readonly about: string }>(CONTROL_COMMANDS)
  .map(([name, { words, about }]) => `  ${[name, words].filter(Boolean).join(' ').padEnd(26)}${about}`)
  .join('\n')

const NOTES = `Commands for a running node; "gamemesh node <command>" is the same:
${LIST}

A node with a secret or certificates needs the same flags here. Any other answers programs on its own machine.`

/** The command line of one question to a running node. */
export function controlCommand(name: ControlCommand): Command<typeof FLAGS> {
  return { ...CONTROL_COMMANDS[name], name, flags: FLAGS, notes: NOTES, rejectsRepeats: true }
}

/** Beyond the time that the node itself has for an answer. */
const ANSWER_SLACK_MS = 5_000

/** Asks a running node, or shows a stream from it. `lines`: members are shown as lines, not as a table. */
export function askNode(name: ControlCommand, args: readonly string[], lines = false): Promise<number> {
  return runCommand(controlCommand(name), args, async (line) => {
    const request = requestOf(name, line)
    const { flags } = line
    const { layer } = await openLayer(flags)
    const client = new MeshClient(flags.addr, layer, flags.timeoutMs + ANSWER_SLACK_MS)
    if (request.kind === 'stream') return showStream(client, request.path, flags.json)
    const answer = await client.call(request)
    process.stdout.write(showAnswer(name, answer, { json: flags.json, lines: lines || flags.lines }))
    return EXIT_OK
  })
}

async function showStream(client: MeshClient, path: string, json: boolean): Promise<number> {
  const stop = new AbortController()
  const release = onStopSignals(
    () => stop.abort(),
    () => process.exit(EXIT_FAILED),
  )
  process.stdout.once('error', () => stop.abort())
  try {
    const show = (line: unknown) => void process.stdout.write(showLine(line, { json }))
    const wasEnded = await client.stream(path, show, stop.signal)
    if (wasEnded) tell('the node has ended the stream')
    return wasEnded ? EXIT_FAILED : EXIT_OK
  } finally {
    release()
  }
}

export type Request =
  | ({ readonly kind: 'call' } & MeshCall)
  | { readonly kind: 'stream'; readonly path: string }

/** The HTTP request of a command. Throws a `UsageError`. */
export function requestOf(
  command: ControlCommand,
  { flags, words }: Pick<CommandLine<typeof FLAGS>, 'flags' | 'words'>,
): Request {
  const [first = '', second] = words
  const call = (method: MeshCall['method'], path: string, body?: unknown): Request => ({
    kind: 'call',
    method,
    path,
    ...(body !== undefined && { body }),
  })
  const key = `/keys/${encodeURIComponent(first)}`
  const prefix = first === '' ? '' : `?prefix=${encodeURIComponent(first)}`
  const payload = () => (second === undefined ? null : parseInput(jsonOrText, second))
  switch (command) {
    case 'status':
    case 'members':
    case 'stats':
      return call('GET', `/${command}`)
    case 'keys':
      return call('GET', `/keys${prefix}`)
    case 'get':
      return call('GET', key)
    case 'set':
      return call('PUT', key, payload())
    case 'delete':
      return call('DELETE', key)
    case 'rtt':
      return call('GET', first === '' ? '/rtt' : `/rtt?member=${encodeURIComponent(first)}`)
    case 'meta':
      return call('PATCH', '/metadata', Object.fromEntries(words.map((word) => parseInput(keyAndJson, word))))
    case 'leave':
      return call('POST', '/leave')
    case 'broadcast':
      return call('POST', '/broadcast', { name: first, payload: payload(), ttl: flags.ttl })
    case 'query':
      return call('POST', '/query', { name: first, payload: payload(), ...queryOptions(flags) })
    case 'watch':
      return { kind: 'stream', path: `/watch${prefix}` }
    default:
      return { kind: 'stream', path: flags.rounds ? '/events?rounds=true' : '/events' }
  }
}

function queryOptions({ to, timeoutMs }: FlagValues) {
  return { to: to.length === 0 ? undefined : to.flat(), timeout_ms: timeoutMs }
}
