import { Cluster } from '../../server-cluster.ts'
import { connectPlayer, GAME_SETTINGS, startMatch } from '../players.ts'
import type { StartSystem } from './system.ts'

/** Uses the embedded store, so that the process's CPU time includes saving each move. */
export const startGamemesh: StartSystem = async (directory, stack) => {
  const cluster = stack.use(new Cluster(directory, { STORAGE: 'embedded' }))
  const server = await cluster.addServer(GAME_SETTINGS)

  const openTable = async () =>
    startMatch([await connectPlayer(server, stack), await connectPlayer(server, stack)])
  return { name: 'Gamemesh', server, openTable }
}
