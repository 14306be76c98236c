// `npm run test:engines`: runs the Godot example against real servers. It needs Godot 4 as `godot` on the PATH, so it is not part of CI.
import { equal, ok } from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { cpSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import type { AllocationRequest } from '../../../src/backend/matches/ports.ts'
import { errorMessage } from '../../../src/base/errors.ts'
import { FeedClient, type LocalCluster, startCluster } from '../e2e/backend/live-server.ts'
import { eventually } from '../../support/eventually.ts'
import { DUEL_QUEUES, writeQueueFile } from '../../support/queues.ts'
import { allMatched, sendWithRetries, WaitingPlayer } from '../../support/waiting-player.ts'

interface Game {
  readonly cluster: LocalCluster
  readonly sessionId: string
  readonly region: string
  readonly prints: (line: string) => Promise<void>
  /** Runs commands such as `play duel`. Commands that are separated by `;` run concurrently. */
  readonly send: (commands: string) => void
  readonly signal: (name: NodeJS.Signals) => void
}

const PRINTS_WITHIN_MS = 20_000

const SCENARIOS: Record<string, (game: Game) => Promise<void>> = {
  async 'reports a session that is ended from outside'({ cluster, sessionId, prints }) {
    await fetch(`${cluster.url}/game/exit`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ session_id: sessionId }),
    })
    await prints('ended exited')
  },

  async 'reports a session that expired while the game was suspended'({
    cluster,
    sessionId,
    region,
    prints,
    signal,
  }) {
    signal('SIGSTOP')
    // An open socket would keep the session alive.
    cluster.kill(region)
    await eventually(
      'expiry',
      async () => (await statusAt(cluster.url, sessionId)) === 'expired' || undefined,
    )
    signal('SIGCONT')
    await prints('ended expired')
  },

  async 'stops after close code 4409, and can still exit'({ cluster, sessionId, region, prints, send }) {
    const tabs = Array.from({ length: 8 }, () => new FeedClient(urlOf(cluster, region), sessionId))
    await prints('ended replaced')
    send('exit')
    await prints('exit succeeded')
    for (const tab of tabs) equal((await tab.ended).slice(0, 4), '1000')
  },

  async 'exits while main and its own region are down'({ cluster, sessionId, region, prints, send }) {
    cluster.kill('main')
    await eventually('main is down', () =>
      fetch(cluster.url).then(
        () => undefined,
        () => true,
      ),
    )
    cluster.kill(region)
    await prints('reconnecting')
    send('exit')
    await prints('exit succeeded')
    equal(await statusAt(urlOf(cluster, region === 'eu' ? 'us' : 'eu'), sessionId), 'exited')
  },

  async 'leaves a frozen region within 4 seconds'({ cluster, region, prints }) {
    const resume = cluster.freeze(region)
    try {
      const frozenAtMs = performance.now()
      await prints('reconnecting')
      ok(performance.now() - frozenAtMs < 4_000)
    } finally {
      resume()
    }
  },

  async 'follows its session out of a killed region, and keeps watching'({ cluster, region, prints, send }) {
    send('watch top')
    await prints('player ann')
    cluster.kill(region)
    await prints(`moved ${region === 'eu' ? 'us' : 'eu'}`)
    await sendWithRetries('PUT', `${cluster.url}/game/players/bob`, { score: 1 })
    await prints('player bob')
  },

  async 'cancels a ticket, even while its request is in flight'({ prints, send }) {
    send('play unknown')
    await prints('play unknown: invalid_request')
    send('play duel')
    await prints('ticket 1 waiting')
    send('play solo')
    await prints('play solo: ticket_open')
    send('cancel')
    await prints('ticket 1 canceled')
    send('play duel;cancel')
    await prints('ticket 2 canceled')
  },

  async 'plays a shared-state match while its region is killed'({ cluster, region, prints, send }) {
    using opponent = await WaitingPlayer.connect([cluster.url], 'b"],["ob')
    await opponent.play()
    send('play duel')
    await allMatched([opponent])
    const [match] = opponent.matches.values()
    await prints(`teams ${match?.teams.join(' vs ')}`)
    send('update 0 first')
    await prints('state 1 first')

    cluster.kill(region)
    await prints('reconnecting')
    const body = { state_version: 1, state: { text: 'second' } }
    await sendWithRetries('PUT', `${cluster.url}/game/matches/${match?.match_id}/state`, body)
    await prints('state 2 second')
    send('update 1 stale')
    await prints('update 1 stale: version_conflict')
    send('end draw')
    await prints('result draw')
    send('play duel')
    await prints('ticket 2 waiting')
  },

  async 'follows a match to its next game server, leaves it, and must then wait'({ prints, send }) {
    send('play solo')
    for (const epoch of [1, 2]) {
      const token = await eventually(`epoch ${epoch}`, () => joinTokens.get(epoch))
      await prints(`server ${epoch} host-${epoch} ${token}`)
      send(epoch === 1 ? 'unreachable 1' : 'leave')
    }
    await prints('left ann')
    send('play duel')
    await prints('play duel: cooldown')
  },
}

/** The join tokens of the current scenario, by epoch. */
const joinTokens = new Map<number, string | undefined>()
const allocator = createServer((request, response) => {
  void json(request).then((body) => {
    const { epoch, teams } = body as AllocationRequest
    joinTokens.set(epoch, teams[0]?.[0]?.join_token)
    return response.end(JSON.stringify({ server: { text: `host-${epoch}` } }))
  })
})
await once(allocator.listen(0, '127.0.0.1').unref(), 'listening')
const QUEUES = {
  ...DUEL_QUEUES,
  solo: {
    teams: 1,
    team_size: 1,
    server_timeout_seconds: 3,
    allocator: `http://127.0.0.1:${(allocator.address() as AddressInfo).port}`,
  },
}

const urlOf = ({ port }: LocalCluster, region: string) =>
  `http://127.0.0.1:${port + (region === 'eu' ? 1 : 2)}`

async function statusAt(url: string, sessionId: string): Promise<string> {
  const { status } = (await (await fetch(`${url}/game/sessions/${sessionId}`)).json()) as { status: string }
  return status
}

async function play(folder: string, scenario: (game: Game) => Promise<void>): Promise<void> {
  joinTokens.clear()
  const cluster = await startCluster({
    SESSION_TTL_SECONDS: '5',
    MATCH_QUEUES: writeQueueFile(folder, QUEUES),
    MATCH_WEBHOOK_SECRET: randomBytes(32).toString('base64'),
  })
  const commandFile = join(cluster.folder, 'command')
  // Nothing listens on the first address.
  const servers = `http://127.0.0.1:1,${cluster.url}`
  const env = { ...process.env, SERVERS: servers, USER_ID: 'ann', COMMAND_FILE: commandFile }
  const args = ['--headless', '--path', folder, '--script', 'game.gd']
  const child = spawn('godot', args, { env, stdio: ['ignore', 'pipe', 'inherit'] })
  let output = ''
  child.stdout.on('data', (data) => (output += data))
  child.on('error', (error) => (output += error.message))
  const prints = async (line: string) => {
    const deadline = AbortSignal.timeout(PRINTS_WITHIN_MS)
    while (!output.split('\n').includes(line)) {
      if (deadline.aborted) throw new Error(`no "${line}" after ${JSON.stringify(output.slice(-200))}`)
      await sleep(50)
    }
  }
  try {
    await prints('live')
    const response = await fetch(`${cluster.url}/game/sessions?user_id=ann`)
    const { sessions } = (await response.json()) as { sessions: [{ session_id: string; region: string }] }
    const [{ session_id: sessionId, region }] = sessions
    const send = (commands: string) => {
      // The rename is atomic, so the game never reads a partial file.
      writeFileSync(`${commandFile}.tmp`, commands)
      renameSync(`${commandFile}.tmp`, commandFile)
    }
    await scenario({ cluster, sessionId, region, prints, send, signal: (name) => child.kill(name) })
  } finally {
    child.kill('SIGKILL')
    await cluster.close()
  }
}

const folder = mkdtempSync(join(tmpdir(), 'gamemesh-godot-'))
try {
  for (const source of ['godot', '../../../examples/godot'])
    cpSync(join(import.meta.dirname, source), folder, { recursive: true })
  for (const [title, scenario] of Object.entries(SCENARIOS)) {
    try {
      await play(folder, scenario)
      console.log(`passed: ${title}`)
    } catch (error) {
      console.log(`FAILED: ${title}: ${errorMessage(error)}`)
      process.exitCode = 1
    }
  }
} finally {
  rmSync(folder, { recursive: true })
}
