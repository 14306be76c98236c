// `npm run dev` loads this file first. `node --watch` watches only the modules that its own process loads. That excludes
// the rules, which are bundled, and the servers' code, which runs in child processes.
import { globSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { rulesFiles } from '../src/backend/rules-vm/bundle-rules.ts'

// Node's module loader sends the same message to the watching process.
rulesFiles.subscribe((files) => process.send?.({ 'watch:require': files }))

const sources = join(import.meta.dirname, '../src')
for (const file of globSync(['backend/**/*.ts', 'cli/up/*.ts', 'cli/run-server.ts'], {
  cwd: sources,
  exclude: ['**/bundler-process.ts'],
}))
  await import(pathToFileURL(join(sources, file)).href)
