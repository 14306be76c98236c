import { appendFileSync, cpSync, existsSync, mkdtempDisposableSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { startServing } from '#support/browser/generated-game.ts'
import { eventually } from '#support/eventually.ts'
import { itNeeding } from '#support/needs.ts'
import { freePorts } from '#support/ports.ts'
import { readProjectFile, ROOT } from '#support/project-files.ts'

const it = itNeeding('a POSIX shell', 'POSIX signals')

const COPIED = ['package.json', 'scripts', 'src', 'web', 'examples/queues.json', 'examples/cards']
const WRITE_MARKER = "process.getBuiltinModule('fs').writeFileSync('started-' + process.env.REGION, '')\n"

it('npm run dev starts the servers, and restarts them when a source file or the rules change', async () => {
  await using cleanup = new AsyncDisposableStack()
  const folder = cleanup.use(mkdtempDisposableSync(join(tmpdir(), 'gamemesh-dev-'))).path
  for (const path of COPIED) cpSync(join(ROOT, path), join(folder, path), { recursive: true })
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'))

  // Skip the setup, which would reinstall the shared node_modules.
  const command = JSON.parse(readProjectFile('package.json')).scripts.dev.split(' && ').at(-1)
  const port = await freePorts(3)
  const healthUrl = `http://127.0.0.1:${port}/health`
  // An inherited variable could point the servers at the developer's own store.
  cleanup.use(await startServing(`env -i PATH="$PATH" PORT=${port} ${command}`, folder, healthUrl))

  const marker = join(folder, 'started-main')
  const hasRestarted = async () => existsSync(marker) && (await fetch(healthUrl)).ok

  // Only the servers load this file, so Node would not watch it by itself.
  appendFileSync(join(folder, 'src/cli/run-server.ts'), WRITE_MARKER)
  await eventually('the servers run the new code', hasRestarted)

  rmSync(marker)
  appendFileSync(join(folder, 'examples/cards/rules.js'), '// Changed.\n')
  await eventually('the new rules restart the servers', hasRestarted)
})
