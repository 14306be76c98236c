// The allocator: Gamemesh calls it whenever a match needs a game server.
import { fork } from 'node:child_process'
import express from 'express'
import { Webhook } from 'standardwebhooks'
import type { Allocation } from './hosted-match.ts'

const START_TIMEOUT_MS = 10_000

const secret = process.env['MATCH_WEBHOOK_SECRET']
if (!secret) {
  console.error('Set MATCH_WEBHOOK_SECRET. See examples/colyseus/README.md.')
  process.exit(2)
}
const webhook = new Webhook(secret)
const app = express()

// The signature covers the exact bytes of the body, so do not parse it with express.json().
app.post('/allocate', express.raw({ type: 'application/json', limit: '1mb' }), async (req, res) => {
  let allocation: Allocation
  try {
    allocation = webhook.verify(req.body, req.headers as Record<string, string>) as Allocation
  } catch {
    res.sendStatus(401)
    return
  }
  res.json({ server: await startGameServer(allocation) })
})

const [port = '2567'] = process.argv.slice(2)
app.listen(Number(port), '127.0.0.1', (error) => {
  if (error) throw error
  console.log(`Allocator: http://127.0.0.1:${port}/allocate`)
})

/** Starts a process and resolves with its address. In production, call your hosting platform here instead. */
function startGameServer(allocation: Allocation): Promise<unknown> {
  const child = fork(new URL('game-server.ts', import.meta.url))
  console.log(`Match ${allocation.match_id}, epoch ${allocation.epoch}: started process ${child.pid}`)
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => child.kill('SIGKILL'), START_TIMEOUT_MS)
    child.once('message', resolve).once('message', () => clearTimeout(timer))
    child.on('error', reject).once('exit', () => reject(new Error('The game server did not start.')))
    child.send(allocation)
  })
}
