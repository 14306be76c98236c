import { computed, signal } from '@preact/signals'
import type { TokenProblem } from './i18n/messages.ts'
import type {
  Cluster,
  ConsoleEvent,
  ConsoleMessage,
  DemoState,
  History,
  ServerStoreHealth,
} from '../../src/backend/console/state.ts'
import type { MeshView } from '../../src/backend/regions/discovery/mesh-port.ts'
import { regionColor } from '../components/regions.ts'
import { parseRawJson } from '../../src/base/exact-json.ts'
import { strings } from './language.ts'

/** The latest state from the server. The page keeps showing this state while the connection is stale. */
export const cluster = signal<Cluster | undefined>(undefined)
export const demo = signal<DemoState | undefined>(undefined)
export const events = signal<readonly ConsoleEvent[]>([])
export const history = signal<History | undefined>(undefined)
export const storeHealth = signal<readonly ServerStoreHealth[]>([])
export const views = signal<readonly MeshView[]>([])
export const link = signal<'connecting' | 'live' | 'stale' | 'rejected'>('connecting')
export const lastMessageAtMs = signal(0)

const TOKEN_KEY = 'gamemesh operator token'
export const token = signal(sessionStorage.getItem(TOKEN_KEY) ?? '')
/** A token starts with its role. This only hides actions; the server enforces the role. */
export const isReadOnly = computed(() => token.value.startsWith('reader-'))
/**
 * The reason why the current view needs a different token. This can be set even while the WebSocket is connected. A
 * cluster without player authentication accepts the WebSocket without a token, but still requires a token for operator
 * requests.
 */
export const tokenProblem = signal<TokenProblem | undefined>(undefined)
window.addEventListener('hashchange', () => (tokenProblem.value = undefined))

const INITIAL_BACKOFF_MS = 250
const MAX_BACKOFF_MS = 2_000
/** The data is stale after this long without a message. The server sends a message at least once a second. */
const STALE_AFTER_MS = 3_000
/** How long the page waits for a stale connection to recover before it reconnects. */
const RECONNECT_AFTER_MS = 5_000
const WATCHDOG_INTERVAL_MS = 250
const REQUEST_TIMEOUT_MS = 15_000
const UNAUTHORIZED_CLOSE_CODE = 4401

let socket: WebSocket | undefined
let backoffMs = INITIAL_BACKOFF_MS
let wantsViews = false
let aliveAtMs = 0
let staleAtMs: number | undefined

export function connectToServer(): void {
  const url = new URL('api/console', document.baseURI)
  url.protocol = url.protocol.replace('http', 'ws')
  const opened = new WebSocket(url)
  socket = opened
  aliveAtMs = Date.now()
  staleAtMs = undefined
  opened.addEventListener('open', () => {
    // Send the token even if it is empty. A server that requires a token then rejects the connection immediately.
    opened.send(JSON.stringify({ token: token.value }))
    opened.send(JSON.stringify({ views: wantsViews, stats: true }))
    // The server resends the whole event log on each connection.
    events.value = []
  })
  opened.addEventListener('message', ({ data }) => {
    if (opened === socket) receive(JSON.parse(String(data)))
  })
  opened.addEventListener('close', ({ code }) => {
    if (opened === socket) handleDisconnect(code)
  })
}

function handleDisconnect(code?: number): void {
  socket = undefined
  link.value = code === UNAUTHORIZED_CLOSE_CODE ? 'rejected' : 'stale'
  if (code === UNAUTHORIZED_CLOSE_CODE) return
  setTimeout(connectToServer, backoffMs)
  backoffMs = Math.min(MAX_BACKOFF_MS, backoffMs * 2)
}

/**
 * Detects a frozen or unreachable server, because such a server never closes the connection. Browsers delay timers in
 * background tabs, so this function measures the elapsed time instead of counting ticks. A stale connection is not
 * replaced immediately, because a tab that has just resumed may still have queued messages.
 */
function checkConnection(): void {
  const nowMs = Date.now()
  if (!socket || nowMs - aliveAtMs < STALE_AFTER_MS) return
  link.value = 'stale'
  staleAtMs ??= nowMs
  if (nowMs - staleAtMs < RECONNECT_AFTER_MS) return
  socket.close()
  handleDisconnect()
}
setInterval(checkConnection, WATCHDOG_INTERVAL_MS)
document.addEventListener('visibilitychange', checkConnection)

/**
 * Subscribes to or unsubscribes from the membership views of all servers. The views are collected only while a page is
 * subscribed.
 */
export function watchViews(isOn: boolean): void {
  wantsViews = isOn
  if (socket?.readyState === WebSocket.OPEN) socket.send(JSON.stringify({ views: isOn }))
}

function receive(message: ConsoleMessage): void {
  link.value = 'live'
  lastMessageAtMs.value = aliveAtMs = Date.now()
  staleAtMs = undefined
  backoffMs = INITIAL_BACKOFF_MS
  if (message.type === 'cluster') {
    // Assign colors in the order in which the server lists the regions, so that the colors do not depend on which page
    // is opened first.
    for (const { region } of message.cluster.regions) regionColor(region)
    cluster.value = message.cluster
  } else if (message.type === 'demo') demo.value = message.demo
  else if (message.type === 'views') views.value = message.views
  else if (message.type === 'history') history.value = message.history
  else if (message.type === 'store') storeHealth.value = message.servers
  else if (message.type === 'events') events.value = [...events.value, ...message.events].slice(-500)
}

export function saveToken(value: string): void {
  sessionStorage.setItem(TOKEN_KEY, value)
  token.value = value
  tokenProblem.value = undefined
  if (link.value !== 'rejected') return
  link.value = 'connecting'
  connectToServer()
}

/** Prompts for a token and throws, unless the user has already entered one. */
export function requireToken(): void {
  if (token.value !== '') return
  tokenProblem.value = 'missing'
  throw new Error(strings.token.problems.missing)
}

/** The server rejected a request. The message comes from the problem document. */
export class Rejection extends Error {
  readonly status: number

  constructor(message: string, status: number) {
    super(message)
    this.status = status
  }
}

/**
 * Calls the API. Throws a `Rejection` if the server returns an error, or a plain `Error` if the problem is the token.
 */
export async function callApi<T>(method: string, path: string, body?: object): Promise<T> {
  const sent = { token: token.value, view: location.hash }
  const response = await fetch(new URL(path, document.baseURI), {
    method,
    signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
    headers: {
      ...(body && { 'content-type': 'application/json' }),
      ...(sent.token !== '' && { authorization: `Bearer ${sent.token}` }),
    },
    ...(body && { body: JSON.stringify(body) }),
  })
  // Scores are 64-bit integers, which `response.json()` would round.
  const result = parseRawJson(await response.text())
  if (response.ok) return result as T
  const problem = findTokenProblem(response.status, sent.token)
  const { title, detail } = result as { readonly title: string; readonly detail: string }
  // For a 5xx error, the detail only says whether to retry, so include the title too.
  if (problem === undefined)
    throw new Rejection(
      response.status >= 500 ? `${title}.${method === 'GET' ? '' : ` ${detail}`}` : detail,
      response.status,
    )
  // Ignore the problem if the user entered another token or left the view while the request was in flight.
  if (sent.token === token.value && sent.view === location.hash) tokenProblem.value = problem
  throw new Error(strings.token.problems[problem])
}

function findTokenProblem(status: number, sentToken: string): TokenProblem | undefined {
  if (status === 401) return sentToken === '' ? 'missing' : 'invalid'
  return status === 403 && sentToken !== '' ? 'readOnly' : undefined
}

/**
 * Whether the console is also available at a server's player URL. If the URL's protocol differs from this page's
 * protocol, the URL is assumed to point to a public proxy that does not expose the console.
 */
export function servesConsole(playerUrl: string | undefined): boolean {
  return playerUrl?.startsWith(location.protocol) ?? false
}
