import { expect, it } from '@jest/globals'
import { DATA_FILE } from '#src/backend/storage/embedded/data-file.ts'
import { connect } from '#src/client/index.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { takeScreenshots } from '#support/browser/screenshots.ts'
import { BUNDLER_ONLY_FILES, BUNDLER_ONLY_OUTPUT } from '#support/bundler-only-files.ts'
import { eventually } from '#support/eventually.ts'
import { FILES, startProject, TOKENS, untilExited } from '#support/vite-project.ts'

const scoreModule = (unit: string, add: string) =>
  `export const unit = '${unit}'\n\nexport const add = (score: number) => ${add}\n`

it('[DEV-640, DEV-641, DEV-642, DEV-643, DEV-644, RULES-852] a match on /seats continues through good and broken saves', async () => {
  const rules = FILES['rules.ts'].replace('({ state:', '({ timerAtMs: Date.now() + 86_400_000, state:')
  await using project = await startProject({ 'rules.ts': rules })
  await using browser = await openBrowser()
  const page = await browser.newPage()
  const seat = (number: number) => page.frameLocator(`[title="Seat ${number}"]`)
  const overlay = seat(1).locator('vite-error-overlay')

  await page.goto(`${project.url}/seats`)
  expect(await page.locator('iframe').count()).toBe(3)
  await seat(1).getByText('0 points').click()
  await seat(3).getByText('1 points').waitFor()
  await project.printed('[gamemesh] a timer cannot fire')
  const pid = project.serverPid()

  // A syntax error leaves the old rules in use.
  project.save('lib/score.ts', scoreModule('coins', 'score +* 2'))
  await overlay.getByText('3 > export const add = (score: number) => score +* 2').waitFor()
  await project.printed('score.ts:3\n1 | export const unit')
  await seat(1).getByText('1 points').dispatchEvent('click')
  await seat(3).getByText('2 points').waitFor()

  // Each version's exception is reported, although the state is the same.
  for (const name of ['gems', 'stars']) {
    project.save('lib/score.ts', scoreModule(name, `score + ${name}`))
    await seat(1).getByText(`2 ${name}`).click()
    await overlay.getByText(`${name} is not defined`).waitFor()
    await overlay.locator('.file', { hasText: 'score.ts:3' }).waitFor()
    await project.printed(`3 > export const add = (score: number) => score + ${name}`)
  }

  project.save('lib/score.ts', scoreModule('coins', 'score + 10'))
  await seat(1).getByText('2 coins').click()
  await seat(3).getByText('12 coins').waitFor()
  expect(project.serverPid()).toBe(pid)
  expect(project.vite.log()).not.toContain('ws proxy')

  // The console and the game share /assets.
  await page.goto(`${project.url}/console`)
  await page.getByLabel('Operator token').waitFor()
  expect(await project.get('/assets/level.txt')).toBe('level one')
  expect((await fetch(`${project.url}/data/${DATA_FILE}`)).status).toBe(403)

  project.vite.child.kill('SIGKILL')
  await untilExited(pid)
})

it("[DEV-640] serves the project's files under the server's paths, but no exports", async () => {
  const dump = '{"gamemesh_export":1}\n{"kind":"value","value":"cluster-secret"}\n'
  const exports = { 'game.export': 'secret', 'game/old.export.unfinished': 'secret' }
  await using project = await startProject({
    ...exports,
    'dump.json': dump,
    'public/dump.txt': dump,
    'level.json': '{"size":7}',
    'game/board.ts': 'export const size: number = 7',
    'public/docs/how to.txt': 'Click.',
  })

  expect(await project.get('/game/board.ts?t=1')).toContain('size = 7')
  expect(await project.get('/docs/how%20to.txt')).toBe('Click.')
  expect((await fetch(`${project.url}/game/players`)).status).toBe(401)
  for (const path of Object.keys(exports)) expect((await fetch(`${project.url}/${path}`)).status).toBe(403)

  expect(await project.get('/level.json')).toBe('{"size":7}')
  for (const path of ['/dump.json', '/d%75mp.json', '/dump.txt', `/@fs/${project.folder}/dump.json`])
    await expect(fetch(project.url + path, { headers: { range: 'bytes=30-' } })).rejects.toThrow(
      'fetch failed',
    )
  for (const path of [
    '/dump.json?import',
    '/dump.json?import&raw',
    '/dump.json?import&inline',
    '/dump?import&raw',
  ])
    expect(await project.get(path)).toContain('is a Gamemesh export')
})

it("[DEV-980, DEV-981, DEV-982] loads the rules' helpers in the server, prints in full, and reports NaN", async () => {
  await using project = await startProject({
    ...BUNDLER_ONLY_FILES,
    'queues.json':
      '{"solo": {"teams": 1, "team_size": 1, "latency_ms": [60000, 60000], "rules": "./rules.ts"}}',
    'routes.ts': `import { card } from '@/card'
      export const routes = (app) => app.get('/api/card', (_req, res) => res.send(card))`,
    'rules.ts': `export function reduce(state) {
        if (state) console.dir([[[['x'.repeat(200_000) + 'end']]]])
        return { state: { total: state ? NaN : 0 } }
      }
      export const view = (state) => state`,
  })
  expect(await project.get('/api/card')).toBe(BUNDLER_ONLY_OUTPUT)
  const client = await connect(project.url, { token: TOKENS[0] ?? '' })
  await using session = await client.start('seat-0')
  const match = await session.play('solo')

  await expect(match.move(1)).rejects.toMatchObject({ code: 'rules_failed' })
  await project.printed('The rules failed on "move": state.total is NaN')
  expect(project.vite.log()).toMatch(/ 'x{200000}end'\n/)
})

it('[RULES-1923] prints the setting that an oversized state needs, and continues the match once it is saved', async () => {
  const solo = { teams: 1, team_size: 1, latency_ms: [60_000, 60_000], rules: './rules.ts' }
  await using project = await startProject({
    'queues.json': JSON.stringify({ solo }),
    'rules.ts': `export const reduce = (_state, { move = 0 }) => ({ state: 'x'.repeat(move) })
      export const view = (state) => state.length`,
  })
  const client = await connect(project.url, { token: TOKENS[0] ?? '' })
  await using session = await client.start('seat-0')
  const match = await session.play('solo')

  await expect(match.move(100_000)).rejects.toMatchObject({ code: 'rules_failed' })
  await project.printed("raise the queue's max_state_kib")

  const pid = project.serverPid()
  project.save('queues.json', JSON.stringify({ solo: { ...solo, max_state_kib: 128 } }))
  await untilExited(pid)
  await match.move(100_000)
  expect(match.state).toBe(100_000)
})

it('[TASK-26] shows why a task failed, and runs it again after each save', async () => {
  const server = (answer: string) =>
    FILES['server.ts'].replace('{ routes })', `{ onTask: ({ task }) => ${answer} })`)
  const rules = (state: string) => `export const view = (state) => state
export const reduce = (_state, { move, answer = '' }) => ({ state: ${state}, task: move })`

  await using project = await startProject({
    'queues.json':
      '{"solo": {"teams": 1, "team_size": 1, "latency_ms": [60000, 60000], "rules": "./rules.ts"}}',
    'index.html': '<!doctype html>',
    'server.ts': server('task.toUpperCase()'),
    'rules.ts': rules('answer.trim()'),
  })
  await using browser = await openBrowser()
  const page = await browser.newPage()
  const overlay = page.locator('vite-error-overlay')
  await page.goto(project.url)
  await project.get('/ready')
  const client = await connect(project.url, { token: TOKENS[0] ?? '' })
  await using session = await client.start('seat-0')
  const match = await session.play('solo')

  await match.move('hello')
  await eventually('the answer arrives', () => match.state === 'HELLO')

  await match.move(7)
  await overlay.getByText('task.toUpperCase is not a function').waitFor()
  await overlay.locator('.file', { hasText: 'server.ts:6' }).waitFor()
  await takeScreenshots([page], 'task-overlay')
  await project.printed(
    '[gamemesh] A task failed on attempt 1, and will run again: task.toUpperCase is not a function\nserver.ts:6',
  )
  await project.printed('\n    at onTask')

  // After this many attempts, the ordinary delay would outlast the test, even after a restart.
  for (let attempt = 2; attempt <= 8; attempt++) {
    project.save('rules.ts', `${rules('answer.trim()')} // ${attempt}`)
    await project.printed(`A task failed on attempt ${attempt}`)
  }

  project.save('server.ts', server('task'))
  await project.printed('will run again: the rules failed')
  await overlay.locator('.file', { hasText: 'rules.ts:2' }).waitFor()

  project.save('rules.ts', rules('answer'))
  await eventually('the fixed rules get the answer', () => match.state === 7)
  await overlay.waitFor({ state: 'detached' })
})
