import { securitySettings } from '../../mesh-node/config.ts'
import { address, jsonOrString, keyAndJson, list, wholeNumber } from '../../platform/config/parsers.ts'
import type { SettingValues } from '../../platform/config/settings.ts'
import { type Command, type CommandLine, type Flags, parseInput, runCommand } from '../flags.ts'
import { onStopSignals } from '../signals.ts'
import { EXIT_FAILED, EXIT_OK, printNotice } from '../terminal.ts'
import { CONTROL_COMMANDS, type ControlCommand } from './commands.ts'
import { type MeshCall, MeshClient } from './node-client.ts'
import { openLayer } from './open-layer.ts'
import { formatResponse, formatStreamLine } from './format-response.ts'

const MAX_FLAG_VALUE = 999_999

const FLAGS = {
  addr: { placeholder: 'HOST:PORT', parse: address, default: 'localhost:8081', description: 'the node' },
  json: { description: 'the answer as JSON; of watch and events one value per line' },
  lines: {
    of: ['members'],
    description:
      'a line "Member: <name> <address>" for each that is alive or suspicious, as "node members" has it',
  },
  rounds: { of: ['events'], description: 'a span of a trace for each exchange too' },
  ttl: {
    of: ['broadcast'],
    placeholder: 'HOPS',
    parse: wholeNumber(0, MAX_FLAG_VALUE),
    defaultDescription: 'everywhere',
    description: 'how far it travels',
  },
  to: {
    of: ['query'],
    placeholder: 'MEMBER,…',
    parse: list,
    multiple: true,
    defaultDescription: 'all',
    description: 'the nodes to ask',
  },
  timeoutMs: {
    of: ['query'],
    placeholder: 'N',
    parse: wholeNumber(0, MAX_FLAG_VALUE),
    default: '5000',
    description: 'how long to wait',
  },
  ...securitySettings,
} satisfies Flags

type FlagValues = SettingValues<typeof FLAGS>

const LIST = Object.entries<{ readonly args?: string; readonly description: string }>(CONTROL_COMMANDS)
  .map(
    ([name, { args, description }]) => `  ${[name, args].filter(Boolean).join(' ').padEnd(26)}${description}`,
  )
  .join('\n')

const NOTES = `Commands for a running node; "gamemesh node <command>" is the same:
${LIST}

A node with a secret or certificates needs the same flags here. Any other answers programs on its own machine.`

/** The command line of one question to a running node. */
export function controlCommand(name: ControlCommand): Command<typeof FLAGS> {
  return { ...CONTROL_COMMANDS[name], name, flags: FLAGS, notes: NOTES, rejectsRepeats: true }
}

/** Beyond the time that the node itself has for an answer. */
const RESPONSE_MARGIN_MS = 5_000

/** Asks a running node, or shows a stream from it. `lines`: members are shown as lines, not as a table. */
export function runControlCommand(
  name: ControlCommand,
  argv: readonly string[],
  lines = false,
): Promise<number> {
  return runCommand(controlCommand(name), argv, async (line) => {
    const request = buildRequest(name, line)
    const { flags } = line
    const { layer } = await openLayer(flags)
    const client = new MeshClient(flags.addr, layer, flags.timeoutMs + RESPONSE_MARGIN_MS)
    if (request.kind === 'stream') return showStream(client, request.path, flags.json)
    const response = await client.call(request)
    process.stdout.write(formatResponse(name, response, { json: flags.json, lines: lines || flags.lines }))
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
    const show = (line: unknown) => void process.stdout.write(formatStreamLine(line, { json }))
    const wasEnded = await client.stream(path, show, stop.signal)
    if (wasEnded) printNotice('the node has ended the stream')
    return wasEnded ? EXIT_FAILED : EXIT_OK
  } finally {
    release()
  }
}

export type Request =
  | ({ readonly kind: 'call' } & MeshCall)
  | { readonly kind: 'stream'; readonly path: string }

/** The HTTP request of a command. Throws a `UsageError`. */
export function buildRequest(
  command: ControlCommand,
  { flags, args }: Pick<CommandLine<typeof FLAGS>, 'flags' | 'args'>,
): Request {
  const [first = '', second] = args
  const call = (method: MeshCall['method'], path: string, body?: unknown): Request => ({
    kind: 'call',
    method,
    path,
    ...(body !== undefined && { body }),
  })
  const key = `/keys/${encodeURIComponent(first)}`
  const prefix = first === '' ? '' : `?prefix=${encodeURIComponent(first)}`
  const payload = () => (second === undefined ? null : parseInput(jsonOrString, second))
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
      return call('PATCH', '/metadata', Object.fromEntries(args.map((arg) => parseInput(keyAndJson, arg))))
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
