import { styleText } from 'node:util'
import { wordsFor } from '../backend/console/i18n/languages.ts'
import { aliveServers, sayNow } from '../backend/console/i18n/sentences.ts'
import type { Cluster, ConsoleEvent, ConsoleMessage, DemoState } from '../backend/console/state.ts'
import type { Words } from '../backend/console/i18n/messages.ts'
import { serverUrl, text } from '../platform/config/parsers.ts'
import { type Command, parseInput, runCommand } from './flags.ts'
import { EXIT_FAILED, EXIT_OK, printable, tell } from './terminal.ts'

const TOP = {
  name: 'top',
  about:
    'Shows in the terminal what the console shows in the browser, until Ctrl-C. Behind a pipe it shows it once.',
  words: '[URL]',
  flags: {
    token: { parse: text, about: 'that of an operator, for a protected cluster: see "gamemesh token"' },
  },
  notes: 'URL is any server; the default is http://localhost:8080.',
} satisfies Command

const SHOWN_EVENTS = 12
const CLEAR = '\u001B[H\u001B[2J'
const REFUSED = 4401
const EVENTS_WITHIN_MS = 100

interface Known {
  cluster?: Cluster
  demo?: DemoState
  readonly events: ConsoleEvent[]
}

export function top(args: readonly string[]): Promise<number> {
  return runCommand(TOP, args, ({ flags, words: [url = 'http://localhost:8080'] }) =>
    watch(parseInput(serverUrl, url), flags.token),
  )
}

async function watch(url: string, token: string | undefined): Promise<number> {
  const known: Known = { events: [] }
  const isTerminal = process.stdout.isTTY
  const words = wordsFor(Intl.DateTimeFormat().resolvedOptions().locale)
  const socket = new WebSocket(`${url.replace('http', 'ws')}/api/console`)
  const ended = Promise.withResolvers<number>()
  socket.addEventListener('open', () => {
    if (token !== undefined) socket.send(JSON.stringify({ token }))
  })
  socket.addEventListener('message', ({ data }) => {
    note(known, JSON.parse(String(data)))
    if (!known.cluster) return
    if (isTerminal) process.stdout.write(CLEAR + picture(known.cluster, known, words))
    // The events come right behind the state.
    else setTimeout(() => ended.resolve(EXIT_OK), EVENTS_WITHIN_MS)
  })
  const closed = ({ code }: CloseEvent) => {
    if (code === REFUSED) tell('the server needs the token of an operator: --token "$(gamemesh token NAME)"')
    else tell(`${url} does not answer; is it a server of Gamemesh?`)
    ended.resolve(EXIT_FAILED)
  }
  socket.addEventListener('close', closed, { once: true })
  process.once('SIGINT', () => ended.resolve(EXIT_OK))
  const status = await ended.promise
  socket.removeEventListener('close', closed)
  if (!isTerminal && status === EXIT_OK && known.cluster)
    process.stdout.write(picture(known.cluster, known, words))
  socket.close()
  return status
}

function note(known: Known, message: ConsoleMessage): void {
  if (message.type === 'cluster') known.cluster = message.cluster
  else if (message.type === 'demo') known.demo = message.demo
  else if (message.type === 'events') known.events.push(...message.events)
  if (known.events.length > SHOWN_EVENTS) known.events.splice(0, known.events.length - SHOWN_EVENTS)
}

export function picture(cluster: Cluster, { demo, events }: Known, words: Words): string {
  const { stats } = words.now
  const rows = cluster.regions.map(({ region, status, sessions, capacity, instances }) => [
    region,
    words.status[status],
    `${sessions ?? '-'}${capacity === undefined ? '' : ` / ${capacity}`}`,
    String(instances),
  ])
  const lines = [
    sayNow(cluster, demo, words.now),
    `${words.link.live(cluster.server.region)}, ${stats.servers.toLowerCase()}: ${aliveServers(cluster)}`,
    '',
    ...table([words.regions.columns, ...rows]),
    '',
    ...events
      .toReversed()
      .map((event) => `${new Date(event.atMs).toTimeString().slice(0, 8)}  ${words.event(event)}`),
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
