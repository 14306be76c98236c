// An allocator that gets its game servers from the allocation service of one Agones cluster.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import express from 'express'
import { Webhook } from 'standardwebhooks'
import { Agent, request } from 'undici'
import type { Allocation } from '../colyseus/hosted-match.ts'

/** This is shorter than the queue's `allocator_timeout_seconds`, which is 5 by default. */
const AGONES_TIMEOUT_MS = 4_000
/**
 * Agones responds with 429 if no GameServer is ready, and with 409 if concurrent requests compete for the same ones.
 */
const NO_CAPACITY = [429, 409]

const webhook = new Webhook(requireEnv('MATCH_WEBHOOK_SECRET'))
const agonesUrl = new URL('/gameserverallocation', requireEnv('AGONES_URL'))
const namespace = process.env['AGONES_NAMESPACE'] ?? 'default'
const readPem = (name: string) => readFileSync(join(requireEnv('AGONES_TLS_DIR'), name))
// The allocation service requires a client certificate.
const dispatcher = new Agent({
  connect: { cert: readPem('tls.crt'), key: readPem('tls.key'), ca: readPem('ca.crt') },
})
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
  const name = `Match ${allocation.match_id}, epoch ${allocation.epoch}`
  try {
    const gameServer = await allocate(allocation)
    console.log(`${name}: ${gameServer ?? 'no capacity'}`)
    // After a 202, Gamemesh waits for the game server to call `ready`. After a 429, it tries other regions and retries.
    res.sendStatus(gameServer === undefined ? 429 : 202)
  } catch (error) {
    console.error(`${name}: ${String(error)}`)
    // Do not forward the status. A 400 would blame the players' tickets for an error in this program's settings.
    res.sendStatus(502)
  }
})

const [port = '2568', host = '127.0.0.1'] = process.argv.slice(2)
app.listen(Number(port), host, (error) => {
  if (error) throw error
  console.log(`Allocator: http://${host}:${port}/allocate`)
})

/** Returns the name of the GameServer, or undefined if the queue's Fleet has no capacity. */
async function allocate(allocation: Allocation): Promise<string | undefined> {
  const { statusCode, body } = await request(agonesUrl, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({
      namespace,
      gameServerSelectors: [{ matchLabels: { 'agones.dev/fleet': allocation.queue } }],
      metadata: {
        labels: { 'gamemesh/match-id': allocation.match_id },
        // The game server reads its tokens and the last save from this annotation.
        annotations: { 'gamemesh/allocation': JSON.stringify(allocation) },
      },
    }),
    dispatcher,
    signal: AbortSignal.timeout(AGONES_TIMEOUT_MS),
  })
  const text = await body.text()
  if (NO_CAPACITY.includes(statusCode)) return undefined
  // The message omits the body, because the body could echo the tokens.
  if (statusCode !== 200) throw new Error(`Agones responded with status ${statusCode}`)
  return JSON.parse(text).gameServerName
}

function requireEnv(name: string): string {
  const value = process.env[name]
  if (value) return value
  console.error(`Set ${name}. See examples/agones/README.md.`)
  process.exit(2)
}
