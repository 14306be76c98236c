import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from '@jest/globals'
import { connect } from '#src/client/index.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { openDistantNetworks } from '#support/e2e/distant-networks.ts'
import { readProjectFile } from '#support/project-files.ts'

/** The functions that the README leaves to the reader. A turn never passes, so Ann may move and Bob may not. */
const GAME = `
const deal = () => ({ turn: 'ann', hands: { ann: ['7♣', '8♦'], bob: ['9♥'] } })
const play = (state, { card }) => ({ ...state, hands: { ...state.hands, ann: state.hands.ann.filter((one) => one !== card) } })
`

const folder = mkdtempSync(join(tmpdir(), 'gamemesh-readme-'))
afterAll(() => rmSync(folder, { recursive: true }))

const AsyncFunction = (async () => {}).constructor

function snippet(firstLine: string): string {
  const [code] = new RegExp(`^${firstLine}\n[^\`]+`, 'm').exec(readProjectFile('README.md')) ?? []
  if (!code) throw new Error(`The README has no snippet that starts with "${firstLine}".`)
  return code
}

it("[CLIENT-1501] players in different regions meet if they run the README's snippet right after connecting", async () => {
  const rules = join(folder, 'rules.mjs')
  writeFileSync(rules, snippet('// On the server') + GAME)
  const { duel } = JSON.parse(readProjectFile('template/queues.json'))
  await using cluster = new InProcessCluster({ MATCH_QUEUES: { duel: { ...duel, min_players: 2, rules } } })
  using networks = await openDistantNetworks((await cluster.addLocalServers()).main.port)
  using cleanup = new DisposableStack()

  const screens: Record<string, unknown> = {}
  async function run(userId: string, url: string): Promise<void> {
    const session = await (await connect(url)).start(userId)
    cleanup.defer(() => session.disconnect())
    const render = (state: unknown) => (screens[userId] = state)
    await AsyncFunction('session', 'render', snippet('// In the game'))(session, render)
  }

  const outcomes = await Promise.allSettled([run('ann', networks.europeUrl), run('bob', networks.americaUrl)])
  expect(outcomes).toMatchObject([{ status: 'fulfilled' }, { reason: { message: 'It is not your turn.' } }])
  expect(screens['ann']).toEqual({ turn: 'ann', hand: ['8♦'] })
})
