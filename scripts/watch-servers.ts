// `npm run dev` loads this file first. `node --watch` watches only the modules that its own process loads. That includes
// the rules modules, but not the servers' code, which runs in child processes.
import { globSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

const sources = join(import.meta.dirname, '../src')
for (const file of globSync(['backend/**/*.ts', 'cli/up/*.ts', 'cli/run-server.ts'], { cwd: sources }))
  await import(pathToFileURL(join(sources, file)).href)
