import { SCHEMA_STEPS } from '../../src/backend/storage/cassandra/schema/schema-steps.ts'
import { createStepsTable } from '../../src/backend/storage/cassandra/schema/schema.ts'
import { blocks, code, codeBlock } from './markdown.ts'

const KEYSPACE = 'game_backend'

const PURPOSES: Readonly<Record<string, string>> = {
  schema_steps: 'The schema steps that have run. The comment of the table names the format of the keyspace.',
  settings: 'The settings that all servers must share, and the version of Gamemesh that wrote the keyspace.',
  cluster_values: 'Values that all servers share, such as the cluster secret and the list of tokens.',
  servers: 'The registry in which servers renew their leases and find each other.',
  user_sessions: "The source of truth for sessions: each user's sessions, and a pointer to the active one.",
  sessions: 'A copy of each session, by ID. Your own programs can also query it by `user_id`.',
  sessions_by_region_and_user:
    'A copy of each session for your own queries. Servers write it only with `CASSANDRA_REGION_TABLE=true`.',
  sessions_by_user: "Lists a user's sessions, newest first.",
  active_sessions: "Lists, counts and expires a region's active sessions.",
  active_session_hours: 'The hours for which a region has rows in `active_sessions`, with their counts.',
  session_keep_alives: 'When each session was last kept alive.',
  session_relocations: "Each session's relocations between regions.",
  session_owners: "Finds a session's user from any site.",
  deleted_sessions: 'Temporary markers that keep deleted sessions from reappearing.',
  players: "Each player's score and public metadata, or a marker that they were deleted.",
  players_by_score: 'The index of the leaderboard.',
  leaderboard_state:
    'One row with the lowest score that `players_by_score` holds, and the state of its refill.',
  protected_metadata: 'The metadata of each player that only game servers and operators can write.',
  tickets: "Each player's latest matchmaking ticket.",
  matches: 'Each match or lobby, with its members, its state and the newest entries of its log.',
  match_cursors: 'How far the sweeps of `match_reminders` have advanced.',
  match_values: "The cluster's total downtime, and the waiting lobby of each asynchronous pool.",
  match_heartbeats: 'The latest heartbeats of game servers.',
  match_reminders: 'The matches that need attention at a later time, such as for a timer or a webhook.',
  match_log: "The older entries of each match's log, in chunks.",
}

export function tables(): string {
  const statements = [
    createStepsTable(KEYSPACE, false),
    ...SCHEMA_STEPS.flatMap((step) => step.statements(KEYSPACE)),
  ]
  const byTable = Map.groupBy(statements, (statement) => /\.(\w+)/.exec(statement)?.[1] ?? '')
  const entries = [...byTable].map(([name, ofTable]) => {
    if (!PURPOSES[name]) throw new Error(`add the purpose of the table ${name} to ${import.meta.filename}`)
    return blocks(`### ${code(name)}`, PURPOSES[name], codeBlock('sql', ofTable.map(format).join('\n')))
  })
  return blocks(...entries)
}

/** Puts each column and each option of a new table on its own line. */
function format(statement: string): string {
  const [, head, columns = '', options = ''] =
    /^(CREATE TABLE .+?) \((.+?)\)( WITH .+)?$/.exec(statement) ?? []
  if (head === undefined) return `${statement};`
  const lines = columns.replaceAll(/(?<!PRIMARY KEY \(.*), /g, ',\n  ')
  return `${head} (\n  ${lines}\n)${options.replaceAll(' AND ', '\n  AND ')};`
}
