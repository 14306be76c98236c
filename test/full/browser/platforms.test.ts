import { randomUUID } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { type InlineConfig, preview, type ProxyOptions } from 'vite'
import { openBrowser } from '#support/browser/browser.ts'
import {
  discs,
  drop,
  inTurnOrder,
  openSeats,
  requireTwoPlayers,
  type Seat,
  shell,
  startServing,
} from '#support/browser/generated-game.ts'
import { followGuide } from '#support/guide-project.ts'
import { freePorts } from '#support/ports.ts'
import { readProjectFile } from '#support/project-files.ts'

const VITE = 'node node_modules/vite/bin/vite.js'
const MAIN = readProjectFile('template/src/main.ts')

async function copyStarter() {
  const project = followGuide('docs/clients/javascript.md')
  requireTwoPlayers(project.folder)
  const port = await freePorts(1)
  const url = `http://localhost:${port}`

  return {
    ...project,
    port,
    url,
    saveMain: (source: string) => writeFileSync(join(project.folder, 'src/main.ts'), source),
    serve: () =>
      startServing('node server.ts', project.folder, url, {
        PORT: String(port),
        PLAYER_URL: url,
        PLAYER_KEY: randomUUID(),
      }),
  }
}

async function playRound([first, second]: [Seat, Seat]) {
  await drop(first, 1)
  await drop(second, 2)
  expect(await discs(second).count()).toBe(2)
}

/** Plays in two frames, which a server at another origin than the game's provides. */
async function playOnStandIn(config: InlineConfig) {
  await using cleanup = new AsyncDisposableStack()
  const standIn = await preview({
    ...config,
    configFile: false,
    logLevel: 'silent',
    preview: { ...config.preview, host: '127.0.0.1', port: await freePorts(1) },
  })
  cleanup.defer(() => standIn.close())

  const page = await cleanup.use(await openBrowser()).newPage()
  const frame = (seat: number) =>
    `<iframe id="seat${seat}" width="500" height="700" src="${standIn.resolvedUrls?.local[0]}?seat=${seat}"></iframe>`
  await page.setContent(frame(1) + frame(2))
  await playRound(await inTurnOrder(page.frameLocator('#seat1'), page.frameLocator('#seat2')))
}

it('[DOC-963] the starter runs in a folder of another site, as on itch.io', async () => {
  using game = await copyStarter()
  await using cleanup = new AsyncDisposableStack()
  game.saveMain(MAIN.replaceAll('location.origin', `'${game.url}'`))
  await shell(`${VITE} build --base ./`, game.folder)
  cleanup.use(await game.serve())

  await playOnStandIn({ root: game.folder, base: '/html/123/' })
})

it('[DOC-963] the starter runs behind a proxy that blocks every other host, as in Discord', async () => {
  using game = await copyStarter()
  await using cleanup = new AsyncDisposableStack()
  await shell(`${VITE} build`, game.folder)
  cleanup.use(await game.serve())

  const mapping: ProxyOptions = {
    target: game.url,
    ws: true,
    changeOrigin: true,
    configure: (proxy) =>
      proxy.on('proxyRes', ({ headers }) => (headers['content-security-policy'] = "connect-src 'self'")),
  }
  await playOnStandIn({ root: game.folder, preview: { proxy: { '/': mapping } } })
})

it("[DEV-960] the guide's test players take their seats without reaching the login service", async () => {
  using game = await copyStarter()
  await using cleanup = new AsyncDisposableStack()
  const [login] = /^const seat = import\.meta.*\n.*/m.exec(readProjectFile('docs/build/dev-server.md')) ?? []
  game.saveMain(MAIN.replace(/const guest = .*/, `${login}\nconst guest = login`))

  const env = { GUESTS: 'false', PLAYER_KEY: 'https://login.invalid/jwks.json', PLAYER_AUDIENCE: 'game' }
  cleanup.use(await startServing(`${VITE} --port ${game.port}`, game.folder, game.url, env))

  const page = await cleanup.use(await openBrowser()).newPage()
  await playRound(await openSeats(page, game.url))
})
