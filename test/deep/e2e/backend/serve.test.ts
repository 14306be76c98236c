import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from '@jest/globals'
import { freePorts } from '#support/ports.ts'
import { type Env, ServerProcess } from '#support/server-process.ts'

const PROGRAM = `
  import { serve } from '${new URL('../../../../dist/index.js', import.meta.url).href}'

  await serve({
    defaults: { STORAGE: 'embedded', INSTANCE_ID: 'from-defaults' },
    routes: (app) => app.get('/hello', (req, res) => res.send('hello')),
  })
  console.log('cleaned up')`

let folder: string
let server: ServerProcess

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-serve-'))
  writeFileSync(join(folder, 'server.mjs'), PROGRAM)
})

afterEach(async () => {
  await server.kill()
  rmSync(folder, { recursive: true })
})

const start = (env: Env) => new ServerProcess({ name: 'server', folder, args: ['server.mjs'], env })

it('[PACK-622] serve() prefers the environment to .env and .env to its defaults, and stops on SIGTERM', async () => {
  writeFileSync(join(folder, '.env'), 'INSTANCE_ID=from-file\nPORT=invalid\n')
  server = start({ HOST: '127.0.0.1', PORT: String(await freePorts(1)) })
  await server.waitUntilReady()

  expect(await (await fetch(`${server.url}/hello`)).text()).toBe('hello')
  expect(await server.stop()).toBe(0)
  expect(server.log()).toMatch(/"from-file"[^]*"stopped"[^]*cleaned up/)
})

it('[PACK-622] serve() reports an invalid configuration without a stack trace', async () => {
  server = start({ AUTH: 'required' })

  expect(await server.exited).toBe(2)
  expect(server.log()).toMatch(/^gamemesh: PLAYER_KEY: is required.*\ncleaned up\n$/)
})

it('[PACK-1583] a node:cluster worker does not start', async () => {
  const primary = `
    import cluster from 'node:cluster'
    cluster.setupPrimary({ exec: 'server.mjs' })
    cluster.fork().on('exit', (status) => process.exit(status)).on('listening', () => process.exit(0))`
  writeFileSync(join(folder, 'primary.mjs'), primary)
  const env = { HOST: '127.0.0.1', PORT: String(await freePorts(1)) }
  server = new ServerProcess({ name: 'server', folder, args: ['primary.mjs'], env })

  expect(await server.exited).toBe(1)
  expect(server.log()).toMatch(/^gamemesh: a server cannot run as a node:cluster worker.*PM2.*use fork mode/)
})
