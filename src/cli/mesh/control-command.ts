import { securitySettings } from '../../mesh-node/config.ts'
import { address, jsonOrString, keyAndJson, list, wholeNumber } from '../../platform/config/parsers.ts'
import { type Command, type CommandLine, type Flags, parseInput, runCommand } from '../flags.ts'
import { onStopSignals } from '../signals.ts'
import { EXIT_FAILED, EXIT_OK, printNotice } from '../terminal.ts'
import { CONTROL_COMMANDS, type ControlCommand } from './commands.ts'
import { type MeshCall, MeshClient } from './node-client.ts'
import { openLayer } from './open-layer.ts'
import { formatResponse, formatStreamLine } from './format-response.ts'

const MAX_FLAG_VALUE = 999_999

const FLAGS = {
  addr: {
    placeholder: 'HOST:PORT',
    parse: address,
    default: 'localhost:8081',
    description: 'address of the node',
  },
  json: { description: 'print the response as JSON; watch and events print one value per line' },
  lines: {
    of: ['members'],
    description: 'print "Member: <name> <address>" for each alive or suspicious member, like "node members"',
  },
  rounds: { of: ['events'], description: 'also print a trace span for each gossip exchange' },
  ttl: {
    of: ['broadcast'],
    placeholder: 'HOPS',
    parse: wholeNumber(0, MAX_FLAG_VALUE),
    defaultDescription: 'unlimited',
    description: 'maximum number of hops',
  },
  to: {
    of: ['query'],
    placeholder: 'MEMBER,…',
    parse: list,
    multiple: true,
    defaultDescription: 'all',
    description: 'members to query, separated by commas',
  },
  timeoutMs: {
    of: ['query'],
    placeholder: 'N',
    parse: wholeNumber(0, MAX_FLAG_VALUE),
    default: '5000',
    description: 'how long to wait for responses, in milliseconds',
  },
  ...securitySettings,
} satisfies Flags

const LIST = Object.entries<{ readonly args?: string; readonly description: string }>(CONTROL_COMMANDS)
  .map(
    ([name, { args, description }]) => `  ${[name, args].filter(Boolean).join(' ').padEnd(26)}${description}`,
  )
  .join('\n')

const NOTES = `Commands for a running node (also available as "gamemesh node <command>"):
${LIST}

If the node uses a secret or certificates, pass the same security flags. A node without them accepts commands
only from its own machine.`

/** Returns a control command's definition in the format that the flag parser expects. */
export function controlCommand(name: ControlCommand): Command<typeof FLAGS> {
  return { ...CONTROL_COMMANDS[name], name, flags: FLAGS, notes: NOTES, rejectsRepeats: true }
}

/**
 * The CLI waits this much longer than the node's own timeout, so that the node's response arrives before the CLI gives
 * up.
 */
const RESPONSE_MARGIN_MS = 5_000

/**
 * Sends a command to a running node and prints the response or stream. If `lines` is true, members are printed as plain
 * lines instead of a table.
 */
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
    if (wasEnded) printNotice('the node closed the stream')
    return wasEnded ? EXIT_FAILED : EXIT_OK
  } finally {
    release()
  }
}

export type Request =
  | ({ readonly kind: 'call' } & MeshCall)
  | { readonly kind: 'stream'; readonly path: string }

/** Builds the HTTP request for a command. Throws a `UsageError` if an argument is invalid. */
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
    case 'query': {
      const to = flags.to.length === 0 ? undefined : flags.to.flat()
      return call('POST', '/query', { name: first, payload: payload(), to, timeout_ms: flags.timeoutMs })
    }
    case 'watch':
      return { kind: 'stream', path: `/watch${prefix}` }
    default:
      return { kind: 'stream', path: flags.rounds ? '/events?rounds=true' : '/events' }
  }
}
