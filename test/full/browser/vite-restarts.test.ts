import { expect, it } from '@jest/globals'
import { resolveConfig } from 'vite'
import { gamemesh } from '#src/vite/index.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { eventually } from '#support/eventually.ts'
import { FILES, startProject, untilExited } from '#support/vite-project.ts'

it('[DEV-645] a match continues after changes to the server, the queues and .env', async () => {
  await using project = await startProject()
  await using browser = await openBrowser()
  const page = await browser.newPage()
  const seat = (number: number) => page.frameLocator(`[title="Seat ${number}"]`)
  await page.goto(`${project.url}/seats`)
  await seat(1).getByText('0 points').click()
  await seat(3).getByText('1 points').waitFor()

  project.save('routes.ts', `${FILES['routes.ts']}\nthrow new Error('a bug in the routes')`)
  await seat(1).locator('vite-error-overlay').getByText('a bug in the routes').waitFor()
  expect((await fetch(`${project.url}/health`)).status).toBe(503)

  project.save('routes.ts', FILES['routes.ts'].replace(`'hello'`, `process.env.MOTD ?? 'fixed'`))
  await eventually('the route changes', async () => (await project.get('/api/motd')) === '"fixed"')

  project.save('queues.json', FILES['queues.json'].replace('3', '4'))
  await eventually('the queue changes', async () => (await project.get('/seats')).includes('Seat 4'))

  const pid = project.serverPid()
  project.save('.env', `${FILES['.env']}MOTD=welcome`)
  await eventually('the variable changes', async () => (await project.get('/api/motd')) === '"welcome"')
  await untilExited(pid)

  await page.goto(`${project.url}/seats?count=3`)
  await seat(1).getByText('1 points').click()
  await seat(3).getByText('2 points').waitFor()
})

it('[DEV-642] starts the server as soon as a missing import of the rules is created', async () => {
  await using project = await startProject({ 'rules.ts': `import './deck.ts'\n${FILES['rules.ts']}` })
  await project.printed(`1 > import './deck.ts'`)

  project.save('deck.ts', `console.log('the deck has', 52, 'cards')`)
  await project.printed('[gamemesh] the deck has 52 cards')
  expect(await project.get('/api/motd')).toBe('"hello"')
})

it.each(['SIGTERM', 'SIGKILL'] as const)(
  '[DEV-643] ends a server that is stuck in a loop after Vite gets %s',
  async (signal) => {
    const loop = `process.on('SIGTERM', () => {})\nprocess.stdout.write('looping\\n', () => { for (;;); })`
    await using project = await startProject({ 'server.ts': `${FILES['server.ts']}\n${loop}` })
    await project.printed('looping')

    project.vite.child.kill(signal)
    await untilExited(project.serverPid())
  },
)

it('[DEV-640] still hides every file that Vite hides by default', async () => {
  const defaults = await resolveConfig({ configFile: false }, 'serve')
  const config = await resolveConfig({ configFile: false, plugins: [gamemesh()] }, 'serve')
  expect(config.server.fs.deny).toEqual(expect.arrayContaining(defaults.server.fs.deny))
})
