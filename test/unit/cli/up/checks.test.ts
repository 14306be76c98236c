import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, type Server, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { SHELL_COMMAND } from '#src/cli/terminal.ts'
import { findForeignFiles, findPortProblem, unusedVariables } from '#src/cli/up/checks.ts'
import { DATA_FILE, LOCK_FILE } from '#src/backend/storage/embedded/data-file.ts'

const open: Server[] = []

async function busyPort(host: string): Promise<number> {
  const server = createServer((socket) => socket.destroy())
  open.push(server)
  await new Promise<void>((resolve) => server.listen(0, host, resolve))
  return (server.address() as AddressInfo).port
}

afterEach(async () => {
  await Promise.all(open.splice(0).map((server) => new Promise((resolve) => server.close(resolve))))
})

describe('the port check', () => {
  it('[CLI-2] reports a busy port', async () => {
    const port = await busyPort('127.0.0.1')
    expect(await findPortProblem('127.0.0.1', [port])).toEqual({
      at: 'port',
      reason: `port ${port} is busy: stop the program that uses it`,
    })
  })

  it('[CLI-2] reports a port that is bound on all interfaces', async () => {
    const port = await busyPort('0.0.0.0')
    expect(await findPortProblem('127.0.0.1', [port])).toMatchObject({
      reason: expect.stringContaining(`port ${port} is busy`),
    })
  })

  it('[CLI-2] reports several busy ports together', async () => {
    const ports = [await busyPort('127.0.0.1'), await busyPort('127.0.0.1')]
    expect(await findPortProblem('127.0.0.1', ports)).toEqual({
      at: 'port',
      reason: `ports ${ports.join(', ')} are busy: stop the programs that use them`,
    })
  })

  it('[CLI-2] accepts free ports and leaves them free', async () => {
    const port = await busyPort('127.0.0.1')
    await new Promise((resolve) => open.pop()?.close(resolve))
    expect(await findPortProblem('127.0.0.1', [port])).toBeUndefined()
    expect(await findPortProblem('127.0.0.1', [port])).toBeUndefined()
  })

  it('[CLI-2] reports a non-local address as an error in HOST, not in the port', async () => {
    expect(await findPortProblem('192.0.2.1', [1])).toEqual({
      at: 'host',
      reason: 'HOST=192.0.2.1 is not an address of this machine (EADDRNOTAVAIL)',
    })
  })
})

let folder: string

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-folder-'))
})

afterEach(() => rmSync(folder, { recursive: true }))

function put(...names: readonly string[]): void {
  for (const name of names) writeFileSync(join(folder, name), '')
}

describe('the data folder check', () => {
  it('[CLI-12] rejects a folder with unrelated files, and lists them', () => {
    put('passwd', 'hosts', 'fstab', 'group')
    expect(findForeignFiles(folder)).toBe(
      `the data folder ${folder} contains other files (fstab, group, hosts, …) but no store: ` +
        'choose an empty or new folder with --data-dir',
    )
  })

  it('[CLI-12] accepts a folder that is new, is empty, or has only logs, a lock and hidden files', () => {
    expect(findForeignFiles(join(folder, 'new'))).toBeUndefined()
    expect(findForeignFiles(folder)).toBeUndefined()
    put(LOCK_FILE, '.gitkeep')
    mkdirSync(join(folder, 'logs'))
    mkdirSync(join(folder, 'lost+found'))
    expect(findForeignFiles(folder)).toBeUndefined()
  })

  it('[CLI-12] accepts any folder that has a store', () => {
    put(DATA_FILE, 'notes.txt')
    expect(findForeignFiles(folder)).toBeUndefined()
  })

  it('[CLI-12] accepts a file as the data directory and lets the store report the error', () => {
    put('file')
    expect(findForeignFiles(join(folder, 'file'))).toBeUndefined()
  })
})

describe('the warning about unused variables', () => {
  it('lists STORAGE and the Cassandra variables, and explains how to use them', () => {
    expect(unusedVariables({ STORAGE: 'cassandra', CASSANDRA_KEYSPACE: 'games', CASSANDRA_HOST: 'db' })).toBe(
      'STORAGE, CASSANDRA_HOST, CASSANDRA_KEYSPACE are set, but the three local servers do not use them: they keep ' +
        `sessions in an embedded store; "${SHELL_COMMAND} start" with CASSANDRA_HOSTS set starts one server on Cassandra`,
    )
    expect(unusedVariables({ CASSANDRA_KEYSPACE: 'games' })).toMatch(
      /^CASSANDRA_KEYSPACE is set, but the three local servers do not use it: /,
    )
  })

  it('never includes a value', () => {
    expect(unusedVariables({ CASSANDRA_PASSWORD: 'hush-hush' })).not.toContain('hush-hush')
  })

  it.each([
    {},
    { PORT: '9080', LOG_LEVEL: 'debug' },
    { STORAGE: ' Embedded ' },
    { STORAGE: '', CASSANDRA_TLS: ' ' },
  ])('is omitted for %j', (environment) => {
    expect(unusedVariables(environment)).toBeUndefined()
  })

  it('is omitted for the query timeout, which is also the default request timeout', () => {
    expect(unusedVariables({ CASSANDRA_TIMEOUT_SECONDS: '1' })).toBeUndefined()
  })
})
