// The unit tests of discovery limit how long a report takes, and look for false alarms.
import { expect } from '@jest/globals'
import { BlackholeProxy, PROXY_HOST } from '#support/blackhole-proxy.ts'
import { openBrowser } from '#support/browser/browser.ts'
import { ProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { itNeeding } from '#support/needs.ts'
import { freePorts } from '#support/ports.ts'
import type { ServerProcess } from '#support/server-process.ts'
import { allMatched, sendWithRetries, WaitingPlayer } from '#support/waiting-player.ts'

const it = itNeeding('loopback addresses besides 127.0.0.1')

/** Starts two servers whose mesh addresses accept connections, but pass no traffic while the firewall is cut. */
async function startBehind(firewall: BlackholeProxy, cluster: ProcessCluster) {
  const settings = async () => {
    const port = await freePorts(2)
    await firewall.forward(port + 1)
    return {
      PORT: String(port),
      PUBLIC_URL: `http://127.0.0.1:${port}`,
      MESH_ADDRESS: `${PROXY_HOST}:${port + 1}`,
    }
  }
  const main = await cluster.addServer(await settings())
  const eu = await cluster.addRegion(main, 'eu', await settings())
  return { main, eu }
}

const meshAddress = ({ env }: ServerProcess) => env['MESH_ADDRESS']

async function expectMetric(server: ServerProcess, value: number): Promise<void> {
  const metrics = await (await fetch(`${server.url}/metrics`)).text()
  expect(metrics).toMatch(
    new RegExp(`^gamemesh_mesh_blocked\\{address="${meshAddress(server)}".*} ${value}$`, 'm'),
  )
}

it('[DISC-7, DISC-8] a blocked mesh is reported until it opens, but only in a cluster with queues', async () => {
  using cleanup = new DisposableStack()
  const firewall = cleanup.adopt(new BlackholeProxy(), (proxy) => proxy.close())
  firewall.cut()
  // This cluster starts first, so it has been blocked for longer when the other one reports.
  await using withoutQueues = new ProcessCluster()
  const quiet = await startBehind(firewall, withoutQueues)
  await using withQueues = new ProcessCluster({ MATCH_QUEUES: { duel: { teams: 2, team_size: 1 } } })
  const { main, eu } = await startBehind(firewall, withQueues)

  await eventually('both servers report', () => Promise.all([expectMetric(main, 1), expectMetric(eu, 1)]))
  const link = `${meshAddress(main)} cannot reach ${meshAddress(eu)}`
  expect(await withQueues.run(['doctor'])).toMatchObject({
    status: 1,
    stdout: expect.stringMatching(`error +the mesh is blocked: main at ${link}\n +set MESH_ADDRESS`),
  })
  expect(main.log()).toMatch(new RegExp(`cannot_reach.*${meshAddress(eu)}.*set MESH_ADDRESS`))
  await using browser = await openBrowser()
  const page = await browser.newPage()
  await page.goto(`${main.url}/console`)
  const banner = page.getByRole('alert').filter({ hasText: 'The mesh is blocked' })
  expect(await banner.textContent()).toMatch(new RegExp(`${link}.*Set MESH_ADDRESS`))

  const session = await sendWithRetries('POST', `${quiet.main.url}/game/start`, { user_id: 'ann' })
  expect(session).toMatchObject({ region: 'eu', status: 'active' })
  expect(await withoutQueues.run(['doctor'])).toMatchObject({ status: 0 })
  for (const server of Object.values(quiet)) {
    await expectMetric(server, 0)
    expect(server.log()).not.toContain('MESH_ADDRESS')
  }

  firewall.heal()
  using first = await WaitingPlayer.connect([main.url])
  using second = await WaitingPlayer.connect([eu.url])
  await Promise.all([first.play(), second.play()])
  await allMatched([first, second])
  await banner.waitFor({ state: 'detached' })
  expect(await withQueues.run(['doctor'])).toMatchObject({ status: 0 })
})
