// A studio that runs a game on three Cassandra nodes, and follows the guide to their backups.
import { randomUUID } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from '@jest/globals'
import { connect, type Match } from '#src/client/index.ts'
import { operator } from '#support/cassandra/operator.ts'
import { ownCassandra } from '#support/cassandra/own.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { eventually } from '#support/eventually.ts'
import { documentedCommands, pasteCommands } from '#support/guide-commands.ts'
import { readProjectFile } from '#support/project-files.ts'

export const GUIDE = 'docs/reference/cassandra-backups.md'
export const FIRST_NODES = [0, 1, 2]
const MATCH_QUEUES = ['live', 'live', 'daily', 'daily']

/** The players take turns, and their view is the number of moves. */
const RULES = `
export function reduce(state, { type, userId }, { players }) {
  const seats = state?.seats ?? players.map((player) => player.userId)
  let moves = state?.moves ?? 0
  if (type === 'move' && userId !== seats[moves++ % 2]) return { error: 'It is not your turn.' }
  return { state: { seats, moves }, turn: [seats[moves % 2]] }
}
export const view = ({ moves }) => moves`

interface Seat {
  readonly userId: string
  readonly match: Match
}

/** Returns the code blocks of the guide's restore steps, in order. */
export function restoreSteps(): string[] {
  const [, section = ''] = /^## Restore\n(.*?)^## /ms.exec(readProjectFile(GUIDE)) ?? []
  return [...section.matchAll(/^```\n(.*?)^```/gms)].map(([, block = '']) => block)
}

export async function startStudio(stack: AsyncDisposableStack, spareNodes = 0) {
  const request = { nodes: FIRST_NODES.length + spareNodes, spareNodes, nodetool: true, neverKilled: true }
  const { hosts, nodes, shell } = stack.adopt(await ownCassandra(request), (cluster) => cluster.stop())
  if (!shell) throw new Error('this Cassandra has no shell')
  const admin = stack.adopt(await operator(hosts), (client) => client.shutdown())

  const live = { teams: 2, team_size: 1, latency_ms: [60_000, 60_000], rules: './rules.js' }
  const store = {
    STORAGE: 'cassandra',
    CASSANDRA_HOSTS: hosts.join(),
    CASSANDRA_REPLICATION: 'NetworkTopologyStrategy:main=3',
  }
  const queues = { live, daily: { ...live, async: true } }
  const servers = stack.use(new InProcessCluster({ ...store, MATCH_QUEUES: queues }))
  writeFileSync(join(servers.folder, 'rules.js'), RULES)

  /** The commands must stop at a failure by themselves, as they do in a reader's shell. */
  const runOnNode = (node: number, commands: string) => shell(`set +e\n${commands}`, node)

  async function runOnServer(commands: string): Promise<void> {
    const variables = Object.entries(store).map(([name, value]) => `export ${name}=${value}\n`)
    expect(await pasteCommands(variables.join('') + commands, servers.folder)).toMatchObject({ status: 0 })
  }

  /** Starts two servers, and connects the two players of each match to different ones. */
  async function openGame(keyspace: string, matchIds?: readonly string[]) {
    const game = stack.use(new AsyncDisposableStack())
    const main = await servers.addServer({ CASSANDRA_KEYSPACE: keyspace })
    game.defer(() => main.close())
    const region = await servers.addRegion(main, 'eu', { CASSANDRA_KEYSPACE: keyspace })
    game.defer(() => region.close())

    const tables: Seat[][] = []
    for (const [index, queue] of MATCH_QUEUES.entries()) {
      const [pool, matchId] = [randomUUID(), matchIds?.[index]]
      const seats = [main, region].map(async ({ url, port }): Promise<Seat> => {
        const userId = `${port === main.port ? 'ann' : 'bob'}-${index}`
        const session = await (await connect(url)).start(userId)
        game.defer(() => session.disconnect())
        if (!matchId) return { userId, match: await session.play(queue, { pool }) }

        const match = queue === 'live' ? await session.fetchMatch() : await session.open(matchId)
        if (match?.id !== matchId) throw new Error(`${userId} has lost their match`)
        return { userId, match }
      })
      tables.push(await Promise.all(seats))
    }

    return {
      matchIds: tables.map(([seat]) => seat?.match.id ?? ''),
      playTurn: () => Promise.all(tables.map(playTurn)),
      close: () => game.disposeAsync(),
    }
  }

  /** Every match gets a move before each snapshot, so the last snapshot has three moves. Returns the matches' IDs. */
  async function backUpDuringPlay() {
    const game = await openGame('game_backend')
    for (const node of FIRST_NODES) {
      await game.playTurn()
      await runOnNode(node, documentedCommands(GUIDE, 'nodetool snapshot'))
    }
    await game.playTurn()
    await game.close()
    return game.matchIds
  }

  /** Follows the restore steps. The caller provides the import. */
  async function restore(
    keyspace: string,
    onNodes: readonly number[],
    importAll: (step: string) => Promise<unknown>,
  ) {
    for (const step of restoreSteps().map((block) => block.replaceAll('game_restored', keyspace))) {
      if (step.includes('nodetool import')) await importAll(step)
      else if (step.includes('nodetool')) for (const node of onNodes) await runOnNode(node, step)
      else await runOnServer(step)
    }
  }

  /** Each node has one archive. */
  const importOn = (onNodes: readonly number[], step: string) =>
    Promise.all(onNodes.map((node) => runOnNode(node, step.replaceAll('BACKUP', '*'))))

  return { nodes, admin, runOnNode, runOnServer, openGame, backUpDuringPlay, restore, importOn }
}

/** The player who sees that it is their turn moves. Returns the number of moves once both players see the move. */
async function playTurn(seats: readonly Seat[]): Promise<unknown> {
  const mover = await eventually('it is a player’s turn', () =>
    seats.find(({ userId, match }) => match.turn.includes(userId)),
  )
  const moves = Number(mover.match.state) + 1
  await mover.match.move('next')
  await eventually('both players see the move', () => seats.every(({ match }) => match.state === moves))
  return moves
}
