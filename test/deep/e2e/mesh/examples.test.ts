import { existsSync, readFileSync, readdirSync } from 'node:fs'
import { type Socket, connect } from 'node:net'
import { afterEach, describe, expect, it } from '@jest/globals'
import { ExampleProcess } from './example-process.ts'
import { eventually } from '#support/eventually.ts'
import { itNeeding } from '#support/needs.ts'
import { freePorts } from '#support/ports.ts'

const running: ExampleProcess[] = []

function start(example: string, ...args: string[]): ExampleProcess {
  const child = new ExampleProcess(example, ...args)
  running.push(child)
  return child
}

afterEach(async () => {
  await Promise.all(running.splice(0).map((child) => child.stopped()))
})

/** Returns the server's greeting, or undefined if the server does not accept the connection. */
function greeting(port: number): Promise<string | undefined> {
  return new Promise((resolve) => {
    let text = ''
    const socket = connect(port, 'localhost')
    socket.setEncoding('utf8').on('data', (data: string) => void (text += data))
    socket.on('error', () => resolve(undefined))
    socket.on('close', () => resolve(text === '' ? undefined : text))
  })
}

const EXAMPLES = new URL('../../../../examples/', import.meta.url)

describe('the examples', () => {
  // Skip the game engine examples, which are not Node programs.
  const names = readdirSync(EXAMPLES).filter((name) => existsSync(new URL(`${name}/main.ts`, EXAMPLES)))

  it.each(names)('[SDK-21] %s runs in a fresh clone with the command in its README', (name) => {
    const read = (path: string) => readFileSync(new URL(path, EXAMPLES), 'utf8')
    expect(read(`${name}/README.md`)).toContain(`npm run example ${name}`)
    // The index links to the README of an example whose command needs settings.
    expect(read('README.md')).toMatch(new RegExp(`npm run example ${name}|\\(${name}/README.md\\)`))
  })
})

describe('the basic node example', () => {
  itNeeding('POSIX signals')(
    '[SDK-21] joins, broadcasts a greeting, and prints members that leave or die',
    async () => {
      const one = start('basic-node', 'one', '127.0.0.1:0')
      const [, seed = ''] = await one.waitForLine(/^Member: one (\S+)/)
      const two = start('basic-node', 'two', '127.0.0.1:0', seed)
      await two.waitForLine(/^Seeds contacted: 1$/)
      await two.waitForLine(/^Member: one /)
      await one.waitForLine(/^Node joined: two$/)
      await one.waitForLine(/^two says: Hello, cluster!$/)
      const three = start('basic-node', 'three', '127.0.0.1:0', seed)
      await Promise.all([one, two].map((node) => node.waitForLine(/^Node joined: three$/)))

      two.signal('SIGINT')
      await one.waitForLine(/^Node left: two$/)
      expect(await two.ended()).toBe(0)
      three.signal('SIGKILL')
      await one.waitForLine(/^Node left: three$/)
    },
  )

  itNeeding('POSIX signals')('[MESH-2100] prints a seed that returns after a clean restart', async () => {
    const seed = `127.0.0.1:${await freePorts(1)}`
    const one = start('basic-node', 'one', seed)
    await one.waitForLine(/^Member: one /)
    const two = start('basic-node', 'two', '127.0.0.1:0', seed)
    await two.waitForLine(/^Member: one /)
    one.signal('SIGINT')
    await Promise.all([one.ended(), two.waitForLine(/^Node left: one$/)])

    const from = two.lines.length
    start('basic-node', 'one', seed)
    await eventually('the seed is back', () => two.lines.includes('Node joined: one', from))
  })
})

describe('the service catalog', () => {
  it('[SDK-21] resolves a service on every node until it is deregistered or its node dies', async () => {
    const one = start('service-catalog', 'one', '127.0.0.1:0')
    const [, seed = ''] = await one.waitForLine(/^one at (\S+);/)
    const two = start('service-catalog', 'two', '127.0.0.1:0', seed)
    await two.waitForLine(/^two at/)
    one.writeLine('register chat chat-1 10.0.0.5 4000')
    const first = '{"id":"chat-1","service":"chat","address":"10.0.0.5","port":4000}'
    await two.pollUntil('resolve chat', new RegExp(`^\\[${first}\\]$`))

    one.writeLine('register chat chat-1 10.0.0.6 4001')
    const moved = '{"id":"chat-1","service":"chat","address":"10.0.0.6","port":4001}'
    await two.pollUntil('resolve chat', new RegExp(`^\\[${moved}\\]$`))
    await one.pollUntil('deregister chat chat-1', /^Removed$/)
    await two.pollUntil('resolve chat', /^\[\]$/)

    one.writeLine('register chat chat-2 10.0.0.7 4000')
    await two.pollUntil('resolve chat', /chat-2/)
    one.signal('SIGKILL')
    await two.pollUntil('resolve chat', /^\[\]$/)
  })
})

describe('feature flags', () => {
  it('[SDK-21] reach every node, change a limit at run time, and outlive the node that set them', async () => {
    const one = start('feature-flags', 'one', '127.0.0.1:0')
    const [, seed = ''] = await one.waitForLine(/^one at (\S+) serves/)
    const two = start('feature-flags', 'two', '127.0.0.1:0', seed)
    const [, port = ''] = await two.waitForLine(/"port":(\d+)/)
    expect(await greeting(Number(port))).toBe('hello\n')
    one.writeLine('feature_x_enabled = true')
    await two.waitForLine(/^feature_x_enabled = true$/)
    expect(await greeting(Number(port))).toBe('hello with feature x\n')

    one.writeLine('maxConnections = 1')
    await two.waitForLine(/^maxConnections = 1$/)
    const idleSocket: Socket = connect({ port: Number(port), host: 'localhost', allowHalfOpen: true })
    await new Promise((resolve) => idleSocket.once('data', resolve))
    expect(await greeting(Number(port))).toBeUndefined()
    idleSocket.destroy()
    one.writeLine('maxConnections = 1000')
    await two.waitForLine(/^maxConnections = 1000$/)
    expect(await greeting(Number(port))).toBe('hello with feature x\n')

    await one.stopped()
    const three = start(
      'feature-flags',
      'three',
      '127.0.0.1:0',
      (await two.waitForLine(/^two at (\S+)/))[1] ?? '',
    )
    await three.waitForLine(/^feature_x_enabled = true$/)
    await three.waitForLine(/^maxConnections = 1000$/)
  })
})
