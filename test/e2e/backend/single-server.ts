import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { eventually } from '../../support/eventually.ts'
import { freePorts } from '../../support/ports.ts'
import { type RunOptions, runGamemesh } from '../gamemesh-process.ts'

/** Starts a main server with no regions and a new embedded store. */
export async function startSingleServer({ environment, nodeFlags = [] }: Omit<RunOptions, 'folder'> = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'gamemesh-single-'))
  const port = await freePorts(1)
  const variables = { STORAGE: 'embedded', IS_MAIN: 'true', HOST: '127.0.0.1', PORT: String(port) }
  const running = runGamemesh(['serve'], { folder, nodeFlags, environment: { ...variables, ...environment } })
  const url = `http://127.0.0.1:${port}`
  await eventually('the server is ready', async () => (await fetch(`${url}/ready`)).ok || undefined)
  return {
    url,
    pid: running.pid,
    output: () => running.written().stdout,
    async close() {
      running.signal('SIGKILL')
      await running.finished
      rmSync(folder, { recursive: true })
    },
  }
}
