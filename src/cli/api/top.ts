import { styleText } from 'node:util'
import { countAliveServers, describeUnhealthyServers, overviewHeadline } from '../../status-text/headline.ts'
import type { Cluster, ConsoleEvent, ConsoleMessage, DemoState } from '../../backend/console/state.ts'
import { SUMMARY_EN, SUMMARY_RU, type SummaryMessages } from '../../status-text/messages.ts'
import { serverUrl } from '../../platform/config/parsers.ts'
import { type Command, parseInput, runCommand } from '../flags.ts'
import { alignColumns } from '../table.ts'
import { CommandError, EXIT_OK, EXIT_UNAUTHORIZED, printable } from '../terminal.ts'
import { REQUEST_TIMEOUT_MS, type Target, TOKEN_HINT } from './http.ts'
import { findTarget, TARGET_FLAGS } from './target.ts'

const TOP = {
  name: 'top',
  description:
    'Shows a live overview of the cluster until you press Ctrl-C. If the output is not a terminal, prints it once.',
  args: '[URL]',
  flags: TARGET_FLAGS,
  notes: 'The URL argument is the same as --url.',
} satisfies Command

const MAX_EVENTS = 12
const CLEAR = '\u001B[H\u001B[2J'
const UNAUTHORIZED_CLOSE_CODE = 4401
const EVENTS_WAIT_MS = 100

interface TopState {
  cluster?: Cluster
  demo?: DemoState
  readonly events: ConsoleEvent[]
}

export function top(argv: readonly string[]): Promise<number> {
  return runCommand(TOP, argv, async ({ flags, args: [argument] }) => {
    const url = argument === undefined ? flags.url : parseInput(serverUrl, argument)
    const target = await findTarget({ url, token: flags.token })
    // Reconnect with a new token each time the CLI's temporary token expires.
    while ((await watch(target)) === 'token expired');
    return EXIT_OK
  })
}

async function watch({ url, token }: Target): Promise<'done' | 'token expired'> {
  const state: TopState = { events: [] }
  const isTerminal = process.stdout.isTTY
  const messages = Intl.DateTimeFormat().resolvedOptions().locale.startsWith('ru') ? SUMMARY_RU : SUMMARY_EN
  const socket = new WebSocket(`${url.replace('http', 'ws')}/api/console`)
  const { promise, resolve, reject } = Promise.withResolvers<'done' | 'token expired'>()
  const finish = () => resolve('done')
  const fail = () =>
    reject(
      new CommandError(
        `${state.cluster ? 'lost the connection' : 'cannot connect'} to ${url}; check the URL and that the server is running`,
      ),
    )
  // The server sends a message at least every few seconds.
  const silence = setTimeout(fail, REQUEST_TIMEOUT_MS)
  socket.addEventListener('open', () => {
    if (token) socket.send(JSON.stringify({ token: token() }))
  })
  socket.addEventListener('message', ({ data }) => {
    silence.refresh()
    applyMessage(state, JSON.parse(String(data)))
    if (!state.cluster) return
    if (isTerminal) process.stdout.write(CLEAR + render(state.cluster, state, messages))
    // Wait briefly for the recent events, which the server sends right after the cluster's state.
    else setTimeout(finish, EVENTS_WAIT_MS)
  })
  socket.addEventListener('close', ({ code }) => {
    if (code !== UNAUTHORIZED_CLOSE_CODE) fail()
    else if (state.cluster) resolve('token expired')
    else reject(new CommandError(`${url} requires a valid token; ${TOKEN_HINT}`, EXIT_UNAUTHORIZED))
  })
  process.once('SIGINT', finish)
  try {
    const outcome = await promise
    if (!isTerminal && outcome === 'done' && state.cluster)
      process.stdout.write(render(state.cluster, state, messages))
    return outcome
  } finally {
    clearTimeout(silence)
    process.off('SIGINT', finish)
    socket.close()
  }
}

function applyMessage(state: TopState, message: ConsoleMessage): void {
  if (message.type === 'cluster') state.cluster = message.cluster
  else if (message.type === 'demo') state.demo = message.demo
  else if (message.type === 'events') state.events.push(...message.events)
  if (state.events.length > MAX_EVENTS) state.events.splice(0, state.events.length - MAX_EVENTS)
}

export function render(cluster: Cluster, { demo, events }: TopState, messages: SummaryMessages): string {
  const rows = cluster.regions.map(({ region, status, sessions, capacity, instances }) => [
    region,
    messages.status[status] ?? status,
    `${sessions ?? '-'}${capacity === undefined ? '' : ` / ${capacity}`}`,
    String(instances),
  ])
  const lines = [
    overviewHeadline(cluster, demo, messages),
    ...describeUnhealthyServers(cluster, messages),
    `${messages.connectedTo(cluster.server.region)}, ${messages.servers.toLowerCase()}: ${countAliveServers(cluster)}`,
    '',
    ...alignColumns([messages.regionColumns, ...rows]),
    '',
    ...events
      .toReversed()
      .map((event) => `${new Date(event.atMs).toTimeString().slice(0, 8)}  ${messages.event(event)}`),
  ]
  const [title = '', ...others] = lines.map(printable)
  return `${[styleText('bold', title), ...others].join('\n')}\n`
}
