// A player in a terminal. Press Enter to click.
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { Client } from '@colyseus/sdk'
// In your game, import this from '@gamemesh/client'.
import { connect } from '../../src/client/index.ts'
import type { RaceState } from './race-room.ts'

const JOIN_TIMEOUT_MS = 10_000
const PING_INTERVAL_MS = 1_000

interface GameServer {
  url: string
  room_id: string
}

const [userId = 'alice'] = process.argv.slice(2)
const client = await connect((process.env['GAMEMESH_URLS'] ?? 'http://localhost:8080').split(','))
const session = await client.start(userId)
console.log('Waiting for an opponent...')
const match = await session.play<{ server: GameServer }>('race')
const input = createInterface(process.stdin)
let currentEpoch = 0

// This event fires for the first game server, after each failover, and again after reportUnreachable().
match.on('server', async ({ server, joinToken, epoch }) => {
  currentEpoch = epoch
  try {
    await playOn(server, joinToken, () => epoch === currentEpoch)
  } catch {
    await match.reportUnreachable(epoch)
  }
})

match.on('placing', ({ waitingFor }) => console.log(`The game server failed. Waiting for ${waitingFor}...`))

match.on('ended', async ({ reason, result }) => {
  console.log(`The match ended (${reason}): ${JSON.stringify(result)}`)
  await session.exit()
  process.exit()
})

/** Plays until the game server is replaced. Rejects if the connection fails, closes, or stops responding. */
async function playOn(server: GameServer, joinToken: string, isCurrent: () => boolean): Promise<void> {
  const room = await Promise.race([
    new Client(server.url).joinById<RaceState>(server.room_id, { joinToken }),
    sleep(JOIN_TIMEOUT_MS).then(() => Promise.reject(new Error('The game server did not respond.'))),
  ])
  if (isCurrent()) match.reportConnected()
  // The next 'server' event reconnects, possibly to another game server.
  room.reconnection.enabled = false
  console.log(`Joined ${server.url}. Press Enter to click.`)
  room.onStateChange(({ scores }) => {
    if (isCurrent()) console.log([...scores].map((entry) => entry.join(' ')).join(', '))
  })
  const click = () => room.send('click')
  input.on('line', click)
  try {
    // A machine that loses power does not close its connections, so only a ping can detect that failure.
    while (isCurrent()) {
      await room.request('ping')
      await sleep(PING_INTERVAL_MS)
    }
  } finally {
    input.off('line', click)
    void room.leave()
  }
}
