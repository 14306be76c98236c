// The least that a server on Cassandra can do if no server owns a match: one conditional write per move.
import cassandra from 'cassandra-driver'
import type { State } from '../../play/rules.ts'

const SCHEMA = [
  "CREATE KEYSPACE bare WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
  'CREATE TABLE bare.matches (id text PRIMARY KEY, turn int, state text)',
]
const SAVE = 'UPDATE bare.matches SET turn = ?, state = ? WHERE id = ? IF turn = ?'

export async function connect(host: string) {
  const client = new cassandra.Client({
    contactPoints: [host],
    policies: { loadBalancing: new cassandra.policies.loadBalancing.RoundRobinPolicy() },
    queryOptions: { consistency: cassandra.types.consistencies.quorum },
  })
  for (const statement of SCHEMA) await client.execute(statement)

  async function put(matchId: string, state: State): Promise<void> {
    const previousTurn = state.turn === 1 ? null : state.turn - 1
    const params = [state.turn, JSON.stringify(state), matchId, previousTurn]
    const result = await client.execute(SAVE, params, { prepare: true })
    if (!result.wasApplied()) throw new Error(`turn ${state.turn} of ${matchId} was not saved`)
  }
  return { put }
}
