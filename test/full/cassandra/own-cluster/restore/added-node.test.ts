import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { eventually } from '#support/eventually.ts'
import { documentedCommands } from '#support/guide-commands.ts'
import { FIRST_NODES, GUIDE, restoreSteps, startStudio } from './studio.ts'

/** The guide's commands start a JVM for each table, so this test needs more than the default timeout. */
const TIMEOUT_MS = 15 * 60_000

it(
  '[CAS-3444] after a fourth node has joined, an earlier backup can be streamed, and a new one imported',
  async () => {
    await using stack = new AsyncDisposableStack()
    const { nodes, admin, runOnNode, runOnServer, openGame, backUpDuringPlay, restore, importOn } =
      await startStudio(stack, 1)
    const allNodes = [...nodes.keys()]
    const matchIds = await backUpDuringPlay()

    await nodes.at(-1)?.start({ auto_bootstrap: 'true' })
    await eventually(
      'the new node has joined',
      async () => (await runOnNode(0, 'nodetool status')).match(/^UN/gm)?.length === allNodes.length,
    )
    for (const node of allNodes)
      await runOnNode(node, documentedCommands('docs/operate/cassandra.md', 'nodetool cleanup'))

    const archives = (await runOnNode(0, 'cd /var/lib/cassandra; mkdir archives; realpath archives')).trim()
    for (const node of FIRST_NODES)
      await runOnNode(node, `mv /var/lib/cassandra/*.tar.gz '${archives}/node${node}.tar.gz'`)
    // Streaming an archive takes minutes. Each of the three replicas had every row, so the newest archive is enough.
    for (const node of [0, 1]) rmSync(join(archives, `node${node}.tar.gz`))
    const stream = documentedCommands(GUIDE, 'sstableloader').replace('ADDRESS', '127.0.0.1')
    await restore('game_restored', allNodes, () => runOnNode(0, stream))

    // This query works only if the nodes have indexed the streamed rows.
    const { rows } = await admin.execute("SELECT * FROM game_restored.sessions WHERE user_id = 'ann-0'")
    expect(rows).toHaveLength(1)

    const game = await openGame('game_restored', matchIds)
    for (const moves of [4, 5, 6]) expect(await game.playTurn()).toEqual(matchIds.map(() => moves))
    await game.close()

    const [createKeyspace = '', importArchive = ''] = restoreSteps().map((step) =>
      step.replaceAll('game_restored', 'game_again'),
    )
    await runOnServer(createKeyspace)
    await runOnNode(0, documentedCommands(GUIDE, 'nodetool snapshot'))
    await importOn([0], importArchive)
  },
  TIMEOUT_MS,
)
