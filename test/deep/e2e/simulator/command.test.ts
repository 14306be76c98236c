import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { describe, expect, it } from '@jest/globals'
import { gamemeshSim } from '#support/e2e/sim-commands.ts'

describe('gamemesh sim mesh', () => {
  it('[SIMR-5] checks a range of seeds with any number of jobs', async () => {
    const args = ['mesh', '--from', '11', '--seeds', '3', '--once', '--json']
    const alone = await gamemeshSim(...args)
    const shared = await gamemeshSim(...args, '--jobs', '2')
    expect(alone.status).toBe(0)
    expect(JSON.parse(alone.stdout)).toMatchObject({
      level: 'mesh',
      ok: true,
      result: { seeds: 3, failed: [] },
    })
    expect(shared.stdout).toBe(alone.stdout)
  })
})

async function firstLine(output: NodeJS.ReadableStream): Promise<string> {
  let text = ''
  for await (const chunk of output) {
    text += String(chunk)
    if (text.includes('\n')) break
  }
  return text
}

describe('gamemesh sim serve', () => {
  it('serves the simulation until it is stopped, then exits with status 0', async () => {
    const child = spawn(
      process.execPath,
      ['dist/cli/main.js', 'sim', 'serve', '--port', '0', '--nodes', '33'],
      {
        stdio: ['ignore', 'pipe', 'ignore'],
      },
    )
    const ended = once(child, 'exit')
    const line = await firstLine(child.stdout)
    const [url = ''] = /http:\/\/127\.0\.0\.1:\d+\//.exec(line) ?? []
    const stats = await fetch(new URL('api/stats', url))
    expect(stats.headers.get('content-type')).toContain('application/json')
    expect(await stats.json()).toMatchObject({ nodes: 33 })
    child.kill('SIGTERM')
    expect(await ended).toEqual([0, null])
  })
})
