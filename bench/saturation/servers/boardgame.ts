// boardgame.io on the same LMDB settings as the limit. It sends the views before it saves the state.
import { deal, type Move, playCard, type State } from '../../play/rules.ts'
import { view } from '../rules.ts'
import { HOST, openDatabase, PORT, requirePeer } from './environment.ts'

const { Server } = requirePeer('boardgame.io/server')

/** boardgame.io's `Type.ASYNC`. */
const ASYNC_STORAGE = 1

interface Context {
  readonly G: State
  readonly playerID: string
}

const game = {
  name: 'cards',
  disableUndo: true,
  turn: { minMoves: 1, maxMoves: 1 },
  setup: () => deal(['0', '1']),
  playerView: ({ G, playerID }: Context) => view(G, playerID),
  moves: {
    play: ({ G, playerID }: Context, move: Move) =>
      playCard(G, playerID, move) ? undefined : 'INVALID_MOVE',
  },
}

const database = openDatabase()

const storage = {
  type: () => ASYNC_STORAGE,
  connect: async () => {},

  createMatch: (id: string, { initialState, metadata }: { initialState: object; metadata: object }) =>
    Promise.all([
      database.put([id, 'initialState'], initialState),
      database.put([id, 'state'], initialState),
      database.put([id, 'metadata'], metadata),
    ]),

  setState: (id: string, state: { _stateID: number }, log: unknown) =>
    Promise.all([database.put([id, 'state'], state), database.put([id, 'log', state['_stateID']], log)]),

  setMetadata: (id: string, metadata: object) => database.put([id, 'metadata'], metadata),

  async fetch(id: string, fields: object) {
    // Only a joining player needs the log, and all players join before the first move.
    const read = (field: string) => (field === 'log' ? [] : database.get([id, field]))
    return Object.fromEntries(Object.keys(fields).map((field) => [field, read(field)]))
  },
}

const server = Server({ games: [game], db: storage, origins: [] })

// `run` has no option for the host, and would listen on every interface.
const listen = server.app.listen.bind(server.app)
server.app.listen = (port: number, onListening: () => void) => listen(port, HOST, onListening)
await server.run(Number(PORT))
