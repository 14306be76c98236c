import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { signPlayerToken } from '#src/backend/auth/player-tokens.ts'
import { eventually } from './eventually.ts'
import { BackgroundProcess } from './server-process.ts'

const ROOT = join(import.meta.dirname, '../..')
const PLAYER_KEY = 'the-secret-of-the-login-service-01'
export const TOKENS = [0, 1, 2, 3].map((seat) => signPlayerToken(PLAYER_KEY, `seat-${seat}`))

export const FILES = {
  'package.json': '{"type": "module"}',
  '.env': `PLAYER_KEY=${PLAYER_KEY}\nGAME_DIR=missing\n`,
  'vite.config.ts': `import { gamemesh } from 'gamemesh/vite'
export default { plugins: [gamemesh()], resolve: { alias: { client: ${JSON.stringify(join(ROOT, 'dist/client/index.js'))} } } }`,
  'queues.json':
    '{"trio": {"teams": 3, "team_size": 1, "latency_ms": [60000, 60000], "rules": "./rules.ts"}}',
  'server.ts': `import { writeFileSync } from 'node:fs'
import { createServer, loadConfig } from 'gamemesh'
import { routes } from './routes.ts'
writeFileSync('pid', String(process.pid))
const config = loadConfig({ STORAGE: 'embedded', AUTH: 'required', MATCH_QUEUES: 'queues.json', ...process.env })
await (await createServer(config, { routes })).listen()`,
  'routes.ts': `export const routes = (app) => app.get('/api/motd', (_req, res) => res.json('hello'))`,
  'rules.ts': `import { add, unit } from './lib/score.ts'
export const reduce = (state: number | null) => ({ state: state === null ? 0 : add(state) })
export const view = (state: number) => state + ' ' + unit`,
  'lib/score.ts': `export const unit = 'points'\nexport const add = (score: number) => score + 1`,
  'assets/level.txt': 'level one',
  'index.html': `<!doctype html><button></button><script type="module">
import { connect } from 'client'
const seat = new URLSearchParams(location.search).get('seat')
const client = await connect(location.origin, { token: ${JSON.stringify(TOKENS)}[seat] })
const session = await client.start('seat-' + seat)
const match = session.match ?? (await session.play('trio'))
const button = document.querySelector('button')
const show = () => (button.textContent = match.state)
button.onclick = () => match.move(1).catch(() => {})
match.on('change', show)
show()
</script>`,
}

/** Runs Vite's own command in a small project, which imports the built `gamemesh` package. */
export async function startProject(overrides: Record<string, string> = {}) {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'gamemesh-vite-')))
  function save(path: string, content: string): void {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), content)
  }

  for (const [path, content] of Object.entries({ ...FILES, ...overrides })) save(path, content)
  mkdirSync(join(folder, 'node_modules'), { recursive: true })
  symlinkSync(ROOT, join(folder, 'node_modules/gamemesh'), 'junction')

  const vite = new BackgroundProcess({
    name: 'vite',
    folder,
    args: [join(ROOT, 'node_modules/vite/bin/vite.js'), '--port=0', '--configLoader=native'],
    // Without CI, Vite exits when its stdin ends.
    env: { CI: 'true', NO_COLOR: '1' },
  })
  const url = await eventually('Vite prints its URLs', () => /Seats: +(\S+)\/seats/.exec(vite.log())?.[1])

  return {
    url,
    folder,
    vite,
    save,
    get: async (path: string) => (await fetch(url + path)).text(),
    serverPid: () => Number(readFileSync(join(folder, 'pid'), 'utf8')),
    printed: (text: string) => eventually(`Vite prints ${text}`, () => vite.log().includes(text)),

    async [Symbol.asyncDispose]() {
      vite.child.kill()
      await vite.exited
      rmSync(folder, { recursive: true, force: true, maxRetries: 10 })
    },
  }
}

export function untilExited(pid: number) {
  return eventually('the server exits', () => {
    try {
      process.kill(pid, 0)
      // In a container, nothing may reap a process whose parent has died.
      return process.platform === 'linux' && readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ')
    } catch {
      return true
    }
  })
}
