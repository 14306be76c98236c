import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from '@jest/globals'
import { withFolderValues } from '#src/backend/storage/embedded/data-folder.ts'
import { silentLogger } from '#src/base/logger-port.ts'
import { callApi } from '#src/cli/api/http.ts'
import { session } from '#src/cli/api/session-search.ts'
import { callCli } from '#support/cli.ts'
import { regionServer } from '#support/region-server.ts'

const ID = '550e8400-e29b-41d4-a716-446655440000'
/** Clears the screen, sets the window title, starts a fake row and reverses the text. */
const HOSTILE = '\u001B[2J\u009B2J\u001B]0;title\u0007\nfake\u202E'
const RAW_CONTROL = /[^\n\x20-\x7e]/

let folder: string
let url: string
let requests: IncomingMessage[]
let respond: (response: ServerResponse) => void
const server = createServer((request, response) => {
  requests.push(request)
  respond(response)
})

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-untrusted-'))
  requests = []
  await once(server.listen(0, '127.0.0.1'), 'listening')
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
})

afterEach(async () => {
  server.closeAllConnections()
  await once(server.close(), 'close')
  rmSync(folder, { recursive: true })
})

const run = (...args: string[]) => callCli(args, { folder, environment: { DATA_DIR: folder } })

it('[CLI-27] escapes control characters in tables, JSON and errors', async () => {
  const found = {
    session_id: ID,
    user_id: HOSTILE,
    region: 'eu',
    started_at: '2026-01-15T10:30:00.000Z',
    status: 'active',
  }
  respond = (response) => response.end(JSON.stringify({ sessions: [found] }))
  const table = await run('sessions', 'list', '--region', 'eu', '--url', url)
  expect(table.stdout.trimEnd().split('\n')).toEqual([
    expect.any(String),
    expect.stringContaining('\\u001b[2J'),
  ])
  const json = await run('sessions', 'list', '--region', 'eu', '--url', url, '--json')
  expect(JSON.parse(json.stdout)).toEqual({ sessions: [found] })
  respond = (response) => response.writeHead(500).end(JSON.stringify({ code: 'internal', detail: HOSTILE }))
  const error = await run('regions', 'list', '--url', url)
  expect(error.stderr).toContain('fake')
  expect(table.stdout + json.stdout + error.stderr).not.toMatch(RAW_CONTROL)
})

it("[CLI-30] does not send a token to another cluster at a server's address", async () => {
  const descriptor = { ...regionServer('main', { baseUrl: url }), role: 'main' as const }
  const lease = { name: 'own', descriptor, meshAddress: '10.0.0.1:7946', renewedAt: 0 }
  await withFolderValues(folder, silentLogger, (_values, registry) => registry.renewLease(lease, 600_000))
  const servers = [{ status: 'alive', is_self: true, mesh_address: '127.0.0.1:40000' }]
  respond = (response) => response.end(JSON.stringify({ servers }))
  const { status, stderr } = await run('regions', 'drain', 'eu')
  expect([status, stderr]).toEqual([1, expect.stringContaining(`(tried ${url})`)])
  expect(requests.map((request) => [request.url, request.headers.authorization])).toEqual([
    ['/api/servers', undefined],
  ])
})

it.each<[string, typeof respond, RegExp]>([
  [
    'a redirect',
    (response) => response.writeHead(307, { location: '/other' }).end(),
    /unexpected response.*307/,
  ],
  ['a web page', (response) => response.end('<html>'), /unexpected response.*200/],
  ['an oversized response', (response) => response.end(' '.repeat(5_000_000)), /exceeded max size/],
])('[CLI-27] %s fails the request', async (_what, handler, message) => {
  respond = handler
  await expect(callApi({ url }, { path: '/' }, session)).rejects.toThrow(message)
  expect(requests).toHaveLength(1)
})

it('[CLI-27] a response that never ends times out', async () => {
  respond = (response) => response.write('{')
  await expect(callApi({ url }, { path: '/', timeoutMs: 100 }, session)).rejects.toThrow(
    'timed out after 0.1 s',
  )
})
