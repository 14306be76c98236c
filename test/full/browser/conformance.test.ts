import { execFile } from 'node:child_process'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it } from '@jest/globals'
import express from 'express'
import { eventually } from '#support/eventually.ts'
import { Cluster, SERVERS } from '#support/conformance/cluster.ts'
import { compileCSharp, skipsCSharp } from '#support/conformance/dotnet.ts'
import { ROOT } from '#support/project-files.ts'
import { openBrowser } from '#support/browser/browser.ts'

const TIMEOUT_MS = 180_000

/** The players count to 10 in turns. This player counts when its button is clicked. */
const PAGE = `<!doctype html>
<button disabled>Count</button> <output></output> <p></p>
<script type="module">
  import { connect } from '/client/index.js'
  const [button, output, log] = document.querySelectorAll('button, output, p')
  const session = await (await connect(new URLSearchParams(location.search).getAll('url'))).start('browser')
  session.on('moved', ({ from, to }) => log.append('Moved from ' + from + ' to ' + to + '. '))
  const match = await session.play('duel')
  const turn = match.teams[0].includes('browser') ? 0 : 1
  match.on('change', ({ state }) => {
    output.value = state ?? 0
    button.disabled = state >= 10 || (state ?? 0) % 2 !== turn
  })
  match.on('ended', ({ result }) => log.append('Finished: ' + result))
  button.onclick = () => {
    button.disabled = true
    match.update((state) => (state ?? 0) + 1)
  }
</script>`

/** Serves the page and the built client, and returns the page's origin. */
async function serveGame(cleanup: AsyncDisposableStack): Promise<string> {
  const server = express()
    .use('/client', express.static(join(ROOT, 'dist/client')))
    .get('/', (_request, response) => void response.send(PAGE))
    .listen(0, '127.0.0.1')
  cleanup.defer(() => server.close().closeAllConnections())
  await once(server, 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

const itWithDotnet = skipsCSharp() ? it.skip : it

itWithDotnet(
  '[CLIENT-18] a C# player and a browser player finish a match although their region is killed',
  async () => {
    await using cleanup = new AsyncDisposableStack()
    const [program = '', ...args] = await compileCSharp('Bot', ['packages/csharp/Samples~/Bot/Program.cs'])
    const cluster = cleanup.use(await Cluster.start())
    const browser = cleanup.adopt(await openBrowser(), (opened) => opened.close())
    // Both players start in eu, because us is drained until they are playing.
    const drainUs = (method: string) => fetch(`${cluster.url}/api/regions/us/drain`, { method })
    const waitForRegions = (count: number) =>
      eventually(`every server lists ${count} regions`, async () => {
        for (const server of Object.keys(SERVERS)) {
          const { regions } = await (await fetch(`${cluster.urlOf(server)}/game/regions`)).json()
          if (regions.length !== count) return undefined
        }
        return true
      })
    await drainUs('POST')
    await waitForRegions(1)

    const page = await browser.newPage()
    await page.goto(`${await serveGame(cleanup)}/?url=${cluster.url}`)
    const bot = promisify(execFile)(program, [...args, 'bot', cluster.url], { timeout: TIMEOUT_MS })
    bot.catch(() => {})
    cleanup.defer(() => void bot.child.kill('SIGKILL'))

    const count = () => page.getByRole('button', { name: 'Count', disabled: false }).click()
    const regionOf = async (userId: string) =>
      (await cluster.get(`sessions?user_id=${userId}`)).sessions[0].region
    for (let turn = 1; turn <= 2; turn++) await count()
    expect([await regionOf('browser'), await regionOf('bot')]).toEqual(['eu', 'eu'])
    await drainUs('DELETE')
    await waitForRegions(2)
    cluster.kill('eu')
    await page.getByText('Moved from eu to us').waitFor()
    await eventually("the bot's session has relocated", async () => (await regionOf('bot')) === 'us')
    for (let turn = 3; turn <= 5; turn++) await count()

    await page.getByText('Finished: 10').waitFor()
    expect((await bot).stdout.trim().split(/\r?\n/)).toEqual(['Moved from eu to us', 'Finished: 10'])
    expect(await cluster.get('sessions?user_id=bot')).toMatchObject({ sessions: [{ status: 'exited' }] })
  },
)
