import { expect, it } from '@jest/globals'
import type { TaskRequest } from '#src/backend/matches/tasks/on-task.ts'
import { FIRST_TASK_RETRY_MS } from '#src/backend/matches/tasks/task.ts'
import { SeededRandom } from '#src/base/rng.ts'
import { createKeyspace } from '#support/fuzz/aftermath/cassandra.ts'
import { Client, History } from '#support/fuzz/aftermath/client.ts'
import { expectAnswer, startPendingTask } from '#support/fuzz/aftermath/scenarios.ts'
import { startStoredServer } from '#support/fuzz/aftermath/stored-server.ts'
import { createEmbedded, exportFrom, importInto, type Store } from '#support/fuzz/aftermath/transfer.ts'

async function leaveTasksPending({ env }: Store) {
  await using server = await startStoredServer(env, Date.now(), 1)
  const client = new Client(server, new History(), new SeededRandom(1, 'tasks'))

  const calls: TaskRequest[] = []
  for (const queue of ['live', 'daily']) calls.push(await server.run(startPendingTask(client, queue)))
  return { calls, stoppedAtMs: server.runtime.wallNowMs() }
}

const idsOf = (calls: readonly TaskRequest[]) => calls.map(({ id }) => id).toSorted()

it.each([
  ['the embedded store to Cassandra', createEmbedded, createKeyspace],
  ['Cassandra to the embedded store', createKeyspace, createEmbedded],
])(
  '[TASK-32] pending tasks keep their IDs and are answered once after a move from %s',
  async (_, createSource, createTarget) => {
    await using cleanup = new AsyncDisposableStack()
    const source = await createSource(cleanup)
    const { calls, stoppedAtMs } = await leaveTasksPending(source)
    const target = await importInto(await createTarget(cleanup), await exportFrom(source, cleanup))

    await using server = await startStoredServer(target.env, stoppedAtMs + 60_000, 2)
    const client = new Client(server, new History(), new SeededRandom(2, 'tasks'))
    for (const call of calls) await server.run(expectAnswer(client, call))

    // A task that was still pending would run again within this time.
    await server.run(server.runtime.sleep(3 * FIRST_TASK_RETRY_MS))
    expect(idsOf(server.studio.taskCalls)).toEqual(idsOf(calls))
    server.check()
  },
)
