import { expect, it } from '@jest/globals'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { SupervisedDemo } from '#src/cli/up/demo.ts'
import type { DemoState } from '#src/backend/console/state.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'

const STUB_SERVER = join(import.meta.dirname, 'stub-server.js')

function demoWith(environment: Record<string, string>, notices: string[] = []): SupervisedDemo {
  return new SupervisedDemo({
    script: STUB_SERVER,
    mainUrl: 'http://127.0.0.1:1',
    environment,
    setStopped() {},
    send() {},
    printNotice: (line) => notices.push(line),
  })
}

it('[CLI-7] the demo reports a player simulator process that fails to start, and can still stop', async () => {
  const notices: string[] = []
  const demo = demoWith({}, notices)
  const { execPath } = process
  process.execPath = '/missing/node'
  try {
    demo.execute({ do: 'play', players: 2 })
  } finally {
    process.execPath = execPath
  }
  await eventually('a notice', () => notices[0])
  expect(notices[0]).toBe('cannot add demo players: spawn /missing/node ENOENT')
  await demo.stop()
})

it('[CLI-8] the demo can kill a player simulator process that ignores SIGTERM', async () => {
  const port = await freePorts(1)
  const demo = demoWith({ PORT: String(port), BEHAVIOR: 'does not stop' })
  demo.execute({ do: 'play', players: 2 })
  const runs = () =>
    fetch(`http://127.0.0.1:${port}`).then(
      () => true,
      () => false,
    )
  await eventually('the process runs', runs)
  const stopped = demo.stop()
  expect(await Promise.race([stopped.then(() => 'stopped'), sleep(200, 'waits')])).toBe('waits')
  demo.kill()
  await stopped
})

it('[CON-6] the demo remembers killed regions after the player simulator process exits', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'gamemesh-demo-'))
  const script = join(folder, 'players.cjs')
  writeFileSync(script, `process.once('message', () => process.exit())`)
  const stopped = Promise.withResolvers<DemoState>()
  let isPlaying = false
  const demo = new SupervisedDemo({
    script,
    mainUrl: '',
    environment: {},
    setStopped: () => {},
    send: (message) => 'demo' in message && isPlaying && stopped.resolve(message.demo),
    printNotice: () => {},
  })
  demo.recordStopped('eu', true)
  isPlaying = true
  demo.execute({ do: 'play', players: 1 })
  expect((await stopped.promise).down).toEqual(['eu'])
  rmSync(folder, { recursive: true })
})
