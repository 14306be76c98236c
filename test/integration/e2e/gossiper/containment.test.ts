import { afterEach, expect, it } from '@jest/globals'
import { GossiperNodes } from '#support/e2e/gossiper-nodes.ts'
import { eventually } from '#support/eventually.ts'
import { failingEngines, isFrameWith } from '#support/failing-engine.ts'
import { freePorts } from '#support/ports.ts'

const plantBug = failingEngines()
const nodes = new GossiperNodes()
afterEach(() => nodes.stopAll())

async function gossiper(id: string, ...flags: string[]) {
  const address = `127.0.0.1:${await freePorts(1)}`
  const args = [`--id=${id}`, `--addr=${address}`, '--delta', '--gossip-interval=100ms', ...flags]
  const { lines, fatal } = await nodes.open(args)
  const get = async (path: string) => (await fetch(`http://${address}${path}`)).text()
  return {
    address,
    fatal,
    errors: () => lines.map((line) => JSON.parse(line)).filter(({ level }) => level === 'error'),
    update: (player: string) => get(`/update?playerId=${player}&score=1`),
    learns: (player: string) =>
      eventually(`${id} has ${player}`, async () => (await get('/state')).includes(player)),
  }
}

it('[BUG-11] a gossiper logs an engine exception with its stack trace and keeps gossiping', async () => {
  const a = await gossiper('a')
  const b = await gossiper('b', `--peers=${a.address}`)
  plantBug((node, input) => node === 'a' && a.errors().length === 0 && isFrameWith('poison', input))
  await b.update('poison')
  await a.learns('poison')
  await a.update('later')
  await b.learns('later')
  expect(a.errors()).toMatchObject([
    { error: 'planted bug', stack: expect.stringContaining('failing-engine.ts') },
  ])
  expect(a.fatal).toEqual([])
})
