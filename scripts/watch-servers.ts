// `npm run dev` loads this file first. `node --watch` watches only the modules that its own process loads.
// That excludes the rules, which are bundled, and the servers' code, which runs in child processes.
import { globSync } from 'node:fs'
import { join } from 'node:path'
import { rulesFiles } from '../src/backend/rules-vm/bundle-rules.ts'

const SOURCES = join(import.meta.dirname, '../src')

/** Node's module loader sends the same message to the watching process. */
const watch = (files: unknown) => process.send?.({ 'watch:require': files })

rulesFiles.subscribe(watch)
watch(globSync('**/*.ts', { cwd: SOURCES }).map((file) => join(SOURCES, file)))
