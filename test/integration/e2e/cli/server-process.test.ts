import { afterEach, describe, expect, it } from '@jest/globals'
import { fileURLToPath } from 'node:url'
import { SupervisedServer, launchServer } from '#src/cli/up/server-process.ts'
import { NO_DEMO } from '#src/backend/startup/supervisor-link.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'

const SCRIPT = fileURLToPath(new URL('./stub-server.js', import.meta.url))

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
  const environment = {
    PORT: String(port),
    BEHAVIOR: behavior,
    NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
  }
  const launch = () => launchServer([SCRIPT], environment, (line) => output.push(line))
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
  await eventually('the server stops', async () => !(await isRunning()))
}

async function untilNotice(notices: readonly string[], text: string, times = 1): Promise<void> {
  await eventually(
    `the notice "${text}"`,
    () => notices.filter((line) => line.includes(text)).length >= times,
  )
}

afterEach(async () => {
  for (const server of servers.splice(0)) {
    server.kill()
    await server.stop()
  }
})

describe('a server process', () => {
  it('[CLI-7] drops messages that are sent just after the process exits', async () => {
    const environment = { PORT: String(await freePorts(1)), BEHAVIOR: 'serves' }
    const server = launchServer([SCRIPT], environment, () => {})
    server.kill()
    // Block the event loop, so that this process has not yet seen the child exit.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300)
    for (let message = 0; message < 2; message++) server.send({ demo: NO_DEMO })
    expect(await server.ended).toBe('killed by SIGKILL')
  })
})

describe('the server supervisor', () => {
  it('[CLI-7] starts and stops a server that serves requests', async () => {
    const { server, url, notices, output } = await supervise('serves')
    await server.start()
    expect(await pidAt(url)).toBeGreaterThan(0)
    await server.stop()
    await expect(pidAt(url)).rejects.toThrow()
    expect([notices, output]).toEqual([[], ['finished']])
  })

  it('[CLI-8] stops a server gracefully even if a real signal would kill it, as on Windows', async () => {
    const { server, output } = await supervise('dies from signals')
    await server.start()
    await server.stop()
    expect(output).toEqual(['finished'])
  })

  it('[CLI-7] restarts a crashed server and reports the reason', async () => {
    const { server, url, notices } = await supervise('serves')
    await server.start()
    const first = await pidAt(url)
    process.kill(first, 'SIGKILL')
    await untilNotice(notices, 'is running again')
    expect(await pidAt(url)).not.toBe(first)
    const reason = process.platform === 'win32' ? 'exit status 1' : 'killed by SIGKILL'
    expect(notices[0]).toBe(`eu exited (${reason}); restarting in 0.25 s`)
  })

  it('[CLI-7] backs off between restarts while the server keeps crashing', async () => {
    const { server, url, notices } = await supervise('serves')
    await server.start()
    for (const [round, delay] of ['0.25 s', '0.5 s'].entries()) {
      process.kill(await pidAt(url), 'SIGKILL')
      await untilNotice(notices, `restarting in ${delay}`)
      await untilNotice(notices, 'is running again', round + 1)
    }
  })

  it('[CLI-2] kills a suspended server, and restarts it only when the suspension is lifted', async () => {
    const { server, url, notices } = await supervise('serves')
    await server.start()
    const first = await pidAt(url)
    expect([server.suspend(), server.suspend()]).toEqual([true, false])
    await untilStopped(url)
    server.release()
    await untilNotice(notices, 'is running again')
    expect(await pidAt(url)).not.toBe(first)
    // There is no crash notice, because the caller of `suspend` reports the kill.
    expect(notices).toEqual([`eu is running again on ${url}`])
  })

  it('[CLI-2] can suspend and stop a server that has just crashed', async () => {
    const { server, url, notices } = await supervise('serves')
    await server.start()
    process.kill(await pidAt(url), 'SIGKILL')
    await untilNotice(notices, 'restarting in')
    server.suspend()
    await server.stop()
    await expect(pidAt(url)).rejects.toThrow()
  })

  it('[CLI-7] reports why the first launch failed, and does not retry', async () => {
    const { server, output } = await supervise('fails')
    await expect(server.start()).rejects.toThrow('eu did not start: exit status 1')
    expect(output).toEqual(['the store cannot be opened'])
  })

  it('[CLI-8] kills a server that does not stop within the timeout', async () => {
    const { server, url, notices } = await supervise('does not stop', 200)
    await server.start()
    await server.stop()
    expect(notices).toEqual(['eu did not stop in time; killing it'])
    await expect(pidAt(url)).rejects.toThrow()
  })

  it('[CLI-8] does not launch a server that has already been stopped', async () => {
    const { server, url } = await supervise('serves')
    await server.stop()
    await server.start()
    await expect(pidAt(url)).rejects.toThrow()
  })

  it('[CLI-8] does not restart a server that is stopped during the restart delay', async () => {
    const { server, url, notices } = await supervise('serves')
    await server.start()
    process.kill(await pidAt(url), 'SIGKILL')
    await untilNotice(notices, 'restarting in')
    await server.stop()
    await expect(pidAt(url)).rejects.toThrow()
  })
})
