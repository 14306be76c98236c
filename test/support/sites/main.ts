// Starts the three sites for manual testing:
// `npm run setup && node test/support/sites/main.ts [VARIABLE=value ...]`.
// The variables are passed to every server.
import { once } from 'node:events'
import { start } from 'node:repl'
import { parseEnv } from 'node:util'
import type { Env } from '../server-process.ts'
import { REALISTIC_ROUND_TRIPS } from './network.ts'
import { Rig, SERVERS } from './rig.ts'

console.log('Starting three Cassandra data centers. This takes about a minute.')
const rig = await Rig.start()
try {
  await rig.startServers(parseEnv(process.argv.slice(2).join('\n')) as Env)
  rig.network.roundTrips = REALISTIC_ROUND_TRIPS
  for (const name of SERVERS) console.log(`${name}: ${rig.url(name)}`)
  console.log(`Cassandra in eu: ${rig.node('eu').host}\nLogs: ${rig.folder}`)
  console.log(
    "Try rig.cutOff('eu'), rig.freeze('us'), await rig.kill('asia') or await rig.heal(). Press Ctrl-D to stop.",
  )
  const repl = start()
  repl.context['rig'] = rig
  await once(repl, 'exit')
} finally {
  await rig.stop()
}
