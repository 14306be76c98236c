import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, expect, it } from '@jest/globals'
import { connect, type GameSession } from '#src/client/index.ts'
import { startMatch } from '#src/testing/index.ts'
import { readProjectFile, ROOT } from '#support/project-files.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { useProjects } from '#support/rules-project.ts'

/** Records what a snippet shows. An animation takes longer than drawing a state. */
const SCREEN = `import type { Entry, View } from './rules.ts'
export const shown: unknown[] = []
export const render = (view: View | null) => void shown.push(view)
export async function animate(entry: Entry) {
  await new Promise((resolve) => setTimeout(resolve, 10))
  shown.push(entry)
}`

const writeProject = useProjects()
const sessions: GameSession[] = []
let folder: string
let cluster: InProcessCluster
let url: string
let shown: unknown[]

const load = (name: string) => import(pathToFileURL(join(folder, name)).href)
const played = (userId: string, card: number) => ({ type: 'played', userId, card })
const DREW = { type: 'drew', card: expect.any(Number) }

beforeAll(async () => {
  folder = dirname(writeProject(''))
  const blocks = readProjectFile('docs/build/log.md').matchAll(/^```ts title="(.+?)"\n(.*?)^```/gms)
  for (const [, name = '', code = ''] of blocks) writeFileSync(join(folder, name), code)
  writeFileSync(join(folder, 'screen.ts'), SCREEN)

  shown = (await load('screen.ts')).shown
  cluster = new InProcessCluster({ MATCH_QUEUES: join(folder, 'queues.json') })
  url = (await cluster.addServer()).url
})

afterAll(async () => {
  for (const session of sessions) session.disconnect()
  await cluster[Symbol.asyncDispose]()
})

/** Starts a match on the server, and returns the player whose turn it is first. */
async function play() {
  const client = await connect(url)
  const [one, other] = await Promise.all([seat(), seat()])
  shown.length = 0
  return one.match.turn.includes(one.userId) ? { first: one, second: other } : { first: other, second: one }

  async function seat() {
    const session = await client.start(crypto.randomUUID())
    sessions.push(session)
    return { userId: session.userId, match: await session.play('game') }
  }
}

it('[DOC-873] the samples have no type errors', () => {
  const compilerOptions = {
    strict: true,
    noUncheckedIndexedAccess: true,
    exactOptionalPropertyTypes: true,
    noEmit: true,
    allowImportingTsExtensions: true,
    skipLibCheck: true,
    module: 'preserve',
    lib: ['esnext', 'dom'],
    types: [],
    paths: {
      // The package's entry point would make the compiler check the whole backend.
      gamemesh: [join(ROOT, 'src/backend/matches/rules/rules.ts')],
      '@gamemesh/client': [join(ROOT, 'src/client/index.ts')],
    },
  }
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions }))

  const compiler = join(ROOT, 'node_modules/typescript/bin/tsc')
  expect(spawnSync(process.execPath, [compiler, '-p', folder], { encoding: 'utf8' })).toMatchObject({
    stdout: '',
    status: 0,
  })
})

it('[DOC-873] the rules log a drawn card only for its player', async () => {
  const match = await startMatch(join(folder, 'rules.ts'), { players: ['ann', 'bob'] })
  match.move('ann', 3)

  expect(match.log('ann')).toMatchObject([{ data: played('ann', 3) }, { data: DREW }])
  expect(match.log('bob')).toMatchObject([{ data: played('ann', 3) }])
  expect([match.turn, match.summary]).toEqual([['bob'], { total: 3 }])
})

it.each([
  { name: 'after its animation', lagMs: 0, animations: 1 },
  { name: 'without an old animation', lagMs: Infinity, animations: 0 },
])('[DOC-873] a state is drawn $name', async ({ lagMs, animations }) => {
  const { showMatch } = await load('animations.ts')
  const { first, second } = await play()
  // The real lag depends on how busy the machine is.
  const startMs = second.match.nowMs() ?? 0
  second.match.nowMs = () => startMs + lagMs
  showMatch(second.match)

  await first.match.move(2)
  await eventually('the new state is drawn', () => shown.length === 2 + animations)
  expect(shown).toEqual([
    { hand: [1, 2, 3], total: 0 },
    ...Array(animations).fill(played(first.userId, 2)),
    { hand: [1, 2, 3], total: 2 },
  ])
})

it('[DOC-873] an ended match is replayed from the start or from a version', async () => {
  const { replay } = await load('replay.ts')
  const { first, second } = await play()
  const versions: number[] = []
  second.match.on('log', ({ stateVersion }) => versions.push(stateVersion))
  await first.match.move(1)
  await second.match.move(2)
  await Promise.all([new Promise((resolve) => second.match.on('ended', resolve)), first.match.leave()])

  await replay(second.match)
  expect(shown.splice(0)).toEqual([played(first.userId, 1), played(second.userId, 2), DREW])
  await replay(second.match, versions[0])
  expect(shown).toEqual([played(second.userId, 2), DREW])
})

it('[DOC-873] a prediction is shown at once, applied once, and undone if the move is rejected', async () => {
  const { showMatch } = await load('prediction.ts')
  const { match } = (await play()).first
  showMatch(match)

  await match.move(3)
  const confirmed = match.state
  await expect(match.move(2)).rejects.toThrow('not your turn')
  await eventually('the prediction is undone', () => shown.at(-1) === confirmed)

  expect(shown).toContainEqual({ hand: [1, 2], total: 3 })
  expect(shown.slice(-3)).toEqual([confirmed, { hand: [1, expect.any(Number)], total: 5 }, confirmed])
  expect(shown).not.toContainEqual(expect.objectContaining({ total: 6 }))
})
