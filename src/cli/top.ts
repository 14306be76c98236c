import { styleText } from 'node:util'
import { messagesFor } from '../backend/console/i18n/languages.ts'
import { countAliveServers, overviewHeadline } from '../backend/console/i18n/headlines.ts'
import type { Cluster, ConsoleEvent, ConsoleMessage, DemoState } from '../backend/console/state.ts'
import type { Messages } from '../backend/console/i18n/messages.ts'
import { serverUrl, text } from '../platform/config/parsers.ts'
import { type Command, parseInput, runCommand } from './flags.ts'
import { EXIT_FAILED, EXIT_OK, printable, printNotice } from './terminal.ts'

const TOP = {
  name: 'top',
  description:
    'Shows in the terminal what the console shows in the browser, until Ctrl-C. Behind a pipe it shows it once.',
  args: '[URL]',
  flags: {
    token: { parse: text, description: 'that of an operator, for a protected cluster: see "gamemesh token"' },
  },
  notes: 'URL is any server; the default is http://localhost:8080.',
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
  return runCommand(TOP, argv, ({ flags, args: [url = 'http://localhost:8080'] }) =>
    watch(parseInput(serverUrl, url), flags.token),
  )
}

async function watch(url: string, token: string | undefined): Promise<number> {
  const state: TopState = { events: [] }
  const isTerminal = process.stdout.isTTY
  const messages = messagesFor(Intl.DateTimeFormat().resolvedOptions().locale)
  const socket = new WebSocket(`${url.replace('http', 'ws')}/api/console`)
  const ended = Promise.withResolvers<number>()
  socket.addEventListener('open', () => {
    if (token !== undefined) socket.send(JSON.stringify({ token }))
  })
  socket.addEventListener('message', ({ data }) => {
    applyMessage(state, JSON.parse(String(data)))
    if (!state.cluster) return
    if (isTerminal) process.stdout.write(CLEAR + render(state.cluster, state, messages))
    // The events come right behind the state.
    else setTimeout(() => ended.resolve(EXIT_OK), EVENTS_WAIT_MS)
  })
  const closed = ({ code }: CloseEvent) => {
    if (code === UNAUTHORIZED_CLOSE_CODE)
      printNotice('the server needs the token of an operator: --token "$(gamemesh token NAME)"')
    else printNotice(`${url} does not answer; is it a server of Gamemesh?`)
    ended.resolve(EXIT_FAILED)
  }
  socket.addEventListener('close', closed, { once: true })
  process.once('SIGINT', () => ended.resolve(EXIT_OK))
  const status = await ended.promise
  socket.removeEventListener('close', closed)
  if (!isTerminal && status === EXIT_OK && state.cluster)
    process.stdout.write(render(state.cluster, state, messages))
  socket.close()
  return status
}

function applyMessage(state: TopState, message: ConsoleMessage): void {
  if (message.type === 'cluster') state.cluster = message.cluster
  else if (message.type === 'demo') state.demo = message.demo
  else if (message.type === 'events') state.events.push(...message.events)
  if (state.events.length > MAX_EVENTS) state.events.splice(0, state.events.length - MAX_EVENTS)
}

export function render(cluster: Cluster, { demo, events }: TopState, messages: Messages): string {
  const { stats } = messages.now
  const rows = cluster.regions.map(({ region, status, sessions, capacity, instances }) => [
    region,
    messages.status[status],
    `${sessions ?? '-'}${capacity === undefined ? '' : ` / ${capacity}`}`,
    String(instances),
  ])
  const lines = [
    overviewHeadline(cluster, demo, messages.now),
    `${messages.connectionStatus.live(cluster.server.region)}, ${stats.servers.toLowerCase()}: ${countAliveServers(cluster)}`,
    '',
    ...table([messages.regions.columns, ...rows]),
    '',
    ...events
      .toReversed()
      .map((event) => `${new Date(event.atMs).toTimeString().slice(0, 8)}  ${messages.event(event)}`),
  ]
  const [title = '', ...others] = lines.map(printable)
  return `${[styleText('bold', title), ...others].join('\n')}\n`
}

function table(rows: readonly (readonly string[])[]): string[] {
  const widths = (rows[0] ?? []).map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)))
  return rows.map((row) =>
    row
      .map((cell, column) => cell.padEnd((widths[column] ?? 0) + 3))
      .join('')
      .trimEnd(),
  )
}
