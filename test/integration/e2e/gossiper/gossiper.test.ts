import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { callCli } from '#support/cli.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { GossiperNodes, agreed, clusterOf, isServing } from '#support/e2e/gossiper-nodes.ts'
import { itNeeding } from '#support/needs.ts'

const TEST_MS = 120_000
const curl = async (...args: string[]) => (await promisify(execFile)('curl', ['-s', ...args])).stdout

let nodes: GossiperNodes
beforeEach(() => {
  nodes = new GossiperNodes()
})
afterEach(() => nodes.stopAll(), TEST_MS)

describe('gossipers', () => {
  itNeeding('curl')(
    '[GSP-16] replicate an update across three nodes using the documented commands',
    async () => {
      const cluster = await clusterOf(3)
      for (const { args } of cluster) nodes.run(args)
      for (const { port } of cluster) await isServing(port)
      const [one = 0, two = 0] = cluster.map(({ port }) => port)
      await curl(`http://localhost:${one}/update?playerId=alice&score=100`)
      await eventually('alice on node2', async () =>
        (await curl(`http://localhost:${two}/state`)).startsWith('{"alice":{"score":100,"timestamp":'),
      )
      const state = await agreed(
        cluster.map(({ port }) => port),
        ({ alice }) => alice?.score === 100,
      )
      const timestamp = BigInt(/"timestamp":(\d+)/.exec(state)?.[1] ?? 0)
      expect(Number(timestamp / 1_000_000n) / Date.now()).toBeCloseTo(1, 6)
    },
  )

  it('print help, reject invalid flags and shut down on request', async () => {
    const help = await callCli(['gossiper', '--help'])
    expect(help).toMatchObject({ status: 0, stderr: '' })
    expect(help.stdout).toContain('--peers [LIST]')
    expect(await callCli(['gossiper', '--nonsense'])).toMatchObject({ status: 2 })
    const port = await freePorts(1)
    const node = nodes.run(['--id', 'x', `--addr=127.0.0.1:${port}`])
    await isServing(port)
    node.signal('SIGTERM')
    expect(await node.finished).toMatchObject({ status: 0, signal: null })
  })
})
