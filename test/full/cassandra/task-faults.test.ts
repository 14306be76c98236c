import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from '@jest/globals'
import { CapacityProxy } from '#support/capacity-proxy.ts'
import { emptyKeyspace, testHosts } from '#support/cassandra/keyspaces.ts'
import { eventually } from '#support/eventually.ts'
import { sumMetric } from '#support/load/server-cluster.ts'
import { startTaskDeployment } from '#support/tasks/deployment.ts'

/** Starts two servers, each with its own connection to Cassandra, and a match whose hook is thinking. */
async function startThinking(cleanup: AsyncDisposableStack) {
  const { name } = cleanup.use(await emptyKeyspace())
  const startProxy = async () => cleanup.use(await CapacityProxy.start(testHosts()[0] ?? ''))
  const proxies = [await startProxy(), await startProxy()]
  const stores = proxies.map(({ address }) => ({
    STORAGE: 'cassandra',
    CASSANDRA_HOSTS: address,
    CASSANDRA_KEYSPACE: name,
  }))
  const deployment = cleanup.use(await startTaskDeployment(stores))

  const { match } = await deployment.startAlone('live')
  await match.move({ task: 'think' })
  const call = await deployment.waitForCall(0)
  const runnerProxy = proxies[deployment.servers.indexOf(call.server)] as CapacityProxy

  async function expectOneAnswer(): Promise<void> {
    await eventually('the player has an answer', () => Boolean(match.state?.length))
    await match.move({})
    expect(match.state).toEqual(['think'])
  }
  return { deployment, proxies, runnerProxy, call, expectOneAnswer }
}

it.each(['frozen', 'cut off'])(
  '[TASK-4] the late answer of a runner that was %s is dropped',
  async (fault) => {
    await using cleanup = new AsyncDisposableStack()
    const { deployment, runnerProxy, call, expectOneAnswer } = await startThinking(cleanup)
    if (fault === 'frozen') call.server.freeze()
    else runnerProxy.capacity = 0
    call.answer()

    // The next task has the same content, so only its ID keeps the late answer away.
    const retry = await deployment.waitForCall(1)
    retry.answer({ task: 'think' })
    await expectOneAnswer()

    call.server.resume()
    runnerProxy.capacity = Infinity
    await eventually(
      'the first run has ended',
      async () => (await sumMetric(call.server, /task_runs_total/)) > 0,
    )
    await expectOneAnswer()
  },
)

it('[TASK-4] another server answers if the hook blocks its own', async () => {
  await using cleanup = new AsyncDisposableStack()
  const { deployment, call, expectOneAnswer } = await startThinking(cleanup)
  call.answer('block')

  const retry = await deployment.waitForCall(1)
  retry.answer()
  await expectOneAnswer()
})

it('[TASK-4] the runner keeps its answer while the store stalls for a minute', async () => {
  await using cleanup = new AsyncDisposableStack()
  const { proxies, call, expectOneAnswer } = await startThinking(cleanup)
  for (const proxy of proxies) proxy.capacity = 0
  await sleep(5_000)
  call.answer()
  await sleep(55_000)

  for (const proxy of proxies) proxy.capacity = Infinity
  await expectOneAnswer()
})
