// `npm run test:engines [-- godot|unity]`: runs the Godot and Unity examples against real servers. It needs Godot 4 and the .NET SDK,
// as `godot` and `dotnet` on the PATH, so it is not part of CI. The Unity example runs with stand-ins for Unity's classes.
import { equal } from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { errorMessage } from '../../src/base/errors.ts'
import { eventually } from '../e2e/gamemesh-process.ts'
import { FeedClient, type LocalCluster, startCluster } from '../e2e/backend/live-server.ts'

type Command = readonly [program: string, ...args: string[]]

interface Game {
  readonly cluster: LocalCluster
  readonly sessionId: string
  readonly region: string
  readonly prints: (line: string) => Promise<void>
  readonly exit: () => void
  readonly signal: (name: NodeJS.Signals) => void
}

/** Each builds the game in the folder, and returns the command that runs it. */
const ENGINES: Record<string, (folder: string) => Command> = {
  godot: (folder) => ['godot', '--headless', '--path', folder, '--script', 'game.gd'],
  unity(folder) {
    execFileSync('dotnet', ['build', folder, '--disable-build-servers', '-o', join(folder, 'out')], {
      stdio: 'inherit',
    })
    return ['dotnet', join(folder, 'out', 'Game.dll')]
  },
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

  async 'stops after close code 4409, and can still exit'({ cluster, sessionId, region, prints, exit }) {
    const tabs = Array.from({ length: 8 }, () => new FeedClient(urlOf(cluster, region), sessionId))
    await prints('ended replaced')
    exit()
    await prints('exit succeeded')
    for (const tab of tabs) equal((await tab.ended).slice(0, 4), '1000')
  },

  async 'exits while main and its own region are down'({ cluster, sessionId, region, prints, exit }) {
    cluster.kill('main')
    await eventually('main is down', () =>
      fetch(cluster.url).then(
        () => undefined,
        () => true,
      ),
    )
    cluster.kill(region)
    await prints('reconnecting')
    exit()
    await prints('exit succeeded')
    equal(await statusAt(urlOf(cluster, region === 'eu' ? 'us' : 'eu'), sessionId), 'exited')
  },
}

const urlOf = ({ port }: LocalCluster, region: string) =>
  `http://127.0.0.1:${port + (region === 'eu' ? 1 : 2)}`

async function statusAt(url: string, sessionId: string): Promise<string> {
  const { status } = (await (await fetch(`${url}/game/sessions/${sessionId}`)).json()) as { status: string }
  return status
}

async function play([program, ...args]: Command, scenario: (game: Game) => Promise<void>): Promise<void> {
  const cluster = await startCluster({ SESSION_TTL_SECONDS: '5' })
  const exitFile = join(cluster.folder, 'exit')
  const env = { ...process.env, SERVER: cluster.url, USER_ID: 'ann', EXIT_FILE: exitFile }
  const child = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'inherit'] })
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
    const exit = () => writeFileSync(exitFile, '')
    await scenario({ cluster, sessionId, region, prints, exit, signal: (name) => child.kill(name) })
  } finally {
    child.kill('SIGKILL')
    await cluster.close()
  }
}

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(ENGINES)
for (const name of names) {
  const build = ENGINES[name]
  if (!build) throw new Error(`unknown engine "${name}": use ${Object.keys(ENGINES).join(' or ')}`)
  const folder = mkdtempSync(join(tmpdir(), `gamemesh-${name}-`))
  try {
    for (const source of [name, `../../examples/${name}`])
      cpSync(join(import.meta.dirname, source), folder, { recursive: true })
    const command = build(folder)
    for (const [title, scenario] of Object.entries(SCENARIOS)) {
      try {
        await play(command, scenario)
        console.log(`passed: ${name} ${title}`)
      } catch (error) {
        console.log(`FAILED: ${name} ${title}: ${errorMessage(error)}`)
        process.exitCode = 1
      }
    }
  } finally {
    rmSync(folder, { recursive: true })
  }
}
