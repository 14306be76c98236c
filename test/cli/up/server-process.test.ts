import { afterEach, describe, expect, it } from '@jest/globals'
import { fileURLToPath } from 'node:url'
import { SupervisedServer, launchServer } from '../../../src/cli/up/server-process.ts'
import { NO_DEMO } from '../../../src/backend/supervisor-link.ts'
import { freePorts } from '../../support/ports.ts'

const SCRIPT = fileURLToPath(new URL('../stub-server.js', import.meta.url))

interface Started {
  readonly server: SupervisedServer
  readonly url: string
  readonly notices: string[]
  readonly output: string[]
}

const servers: SupervisedServer[] = []

async function supervise(behavior: string, stopTimeoutMs = 20_000): Promise<Started> {
  const port = await freePorts(1)
  const url = `http://127.0.0.1:${port}`
  const notices: string[] = []
  const output: string[] = []
  const environment = { PORT: String(port), BEHAVIOR: behavior }
  const launch = () => launchServer(SCRIPT, [], environment, (line) => output.push(line))
  const server = new SupervisedServer({
    name: 'eu',
    url,
    stopTimeoutMs,
    launch,
    printNotice: (line) => notices.push(line),
  })
  servers.push(server)
  return { server, url, notices, output }
}

async function pidAt(url: string): Promise<number> {
  return Number(await (await fetch(url)).text())
}

async function untilStopped(url: string): Promise<void> {
  const isRunning = () => pidAt(url).then(Boolean, () => false)
  while (await isRunning()) await new Promise((resolve) => setTimeout(resolve, 20))
}

async function untilNotice(notices: readonly string[], text: string, times = 1): Promise<void> {
  const endsAtMs = performance.now() + 20_000
  while (notices.filter((line) => line.includes(text)).length < times) {
    if (performance.now() > endsAtMs) throw new Error(`never told "${text}", only ${JSON.stringify(notices)}`)
    await new Promise((resolve) => setTimeout(resolve, 20))
  }
}

afterEach(async () => {
  for (const server of servers.splice(0)) {
    server.kill()
    await server.stop()
  }
})

describe('a server process', () => {
  it('[CLI-7] that has just died can be sent messages, which are lost', async () => {
    const environment = { PORT: String(await freePorts(1)), BEHAVIOR: 'serves' }
    const server = launchServer(SCRIPT, [], environment, () => {})
    server.kill()
    // Blocks this process, so that it has not noticed the end yet.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300)
    for (let message = 0; message < 2; message++) server.send({ demo: NO_DEMO })
    expect(await server.ended).toBe('killed by SIGKILL')
  })
})

describe('a supervised server', () => {
  it('[CLI-7] has started when it serves, and ends when it is stopped', async () => {
    const { server, url, notices, output } = await supervise('serves')
    await server.start()
    expect(await pidAt(url)).toBeGreaterThan(0)
    await server.stop()
    await expect(pidAt(url)).rejects.toThrow()
    expect([notices, output]).toEqual([[], ['finished']])
  })

  it('[CLI-7] is started again when it dies, which is told with the reason', async () => {
    const { server, url, notices } = await supervise('serves')
    await server.start()
    const first = await pidAt(url)
    process.kill(first, 'SIGKILL')
    await untilNotice(notices, 'serves again')
    expect(await pidAt(url)).not.toBe(first)
    expect(notices[0]).toBe('eu ended (killed by SIGKILL); starting it again in 0.25 s')
  })

  it('[CLI-7] waits longer before each restart while it keeps dying', async () => {
    const { server, url, notices } = await supervise('serves')
    await server.start()
    for (const [round, delay] of ['0.25 s', '0.5 s'].entries()) {
      process.kill(await pidAt(url), 'SIGKILL')
      await untilNotice(notices, `again in ${delay}`)
      await untilNotice(notices, 'serves again', round + 1)
    }
  })

  it('[CLI-19] that is kept down is killed, and starts again only when it is released', async () => {
    const { server, url, notices } = await supervise('serves')
    await server.start()
    const first = await pidAt(url)
    expect([server.suspend(), server.suspend()]).toEqual([true, false])
    await untilStopped(url)
    server.release()
    await untilNotice(notices, 'serves again')
    expect(await pidAt(url)).not.toBe(first)
    // Told by the caller of `suspend`: the server did not end by itself.
    expect(notices).toEqual([`eu serves again on ${url}`])
  })

  it('[CLI-19] stays down if it had died just before, and can be stopped then', async () => {
    const { server, url, notices } = await supervise('serves')
    await server.start()
    process.kill(await pidAt(url), 'SIGKILL')
    await untilNotice(notices, 'starting it again')
    server.suspend()
    await server.stop()
    await expect(pidAt(url)).rejects.toThrow()
  })

  it('[CLI-7] that fails at its first start is not started again: the reason is told', async () => {
    const { server, output } = await supervise('fails')
    await expect(server.start()).rejects.toThrow('eu did not start: exit status 1')
    expect(output).toEqual(['the store cannot be opened'])
  })

  it('[CLI-8] that does not stop by itself is killed when its time is up', async () => {
    const { server, url, notices } = await supervise('does not stop', 200)
    await server.start()
    await server.stop()
    expect(notices).toEqual(['eu does not stop by itself: killing it'])
    await expect(pidAt(url)).rejects.toThrow()
  })

  it('[CLI-8] that is stopped before its start is never launched', async () => {
    const { server, url } = await supervise('serves')
    await server.stop()
    await server.start()
    await expect(pidAt(url)).rejects.toThrow()
  })

  it('[CLI-8] can be stopped while it waits for its restart, and is not started again', async () => {
    const { server, url, notices } = await supervise('serves')
    await server.start()
    process.kill(await pidAt(url), 'SIGKILL')
    await untilNotice(notices, 'starting it again')
    await server.stop()
    await expect(pidAt(url)).rejects.toThrow()
  })
})
