// `npm run test:watch` runs this file. Jest's own `--watch` runs every test that imports a changed file, in no useful
// order. Most backend tests start a whole server, so even a small file such as `byte-budgets.ts` has over 100 of them,
// and its own test could come last. This script runs the nearest tests first, and the others only if those pass.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { globSync, statSync, watch } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../project-files.ts'
import { nearestTests } from './nearest-tests.ts'

const WATCHED_FOLDERS = ['src', 'web', 'test/unit', 'test/support']
const JEST = ['node_modules/jest/bin/jest.js', '--config', 'test/support/jest/unit.config.js']
/** An editor's "Save all" writes several files, which should share one run. */
const DEBOUNCE_MS = 100

const startedAtMs = Date.now()
const lastSavedAtMs = new Map<string, number>()
const savedFiles = new Set<string>()
let debounceTimer: NodeJS.Timeout | undefined
let currentRun = new AbortController()
let currentRunEnded = Promise.resolve()

const withSlashes = (path: string) => path.replaceAll('\\', '/')

function onFileEvent(path: string): void {
  if (!/\.tsx?$/.test(path)) return
  // Windows can also report that a file was read. If that counted as a save, each run would start the next one.
  const modifiedAtMs = statSync(join(ROOT, path), { throwIfNoEntry: false })?.mtimeMs ?? 0
  if (modifiedAtMs <= (lastSavedAtMs.get(path) ?? startedAtMs)) return
  lastSavedAtMs.set(path, modifiedAtMs)
  savedFiles.add(path)
  clearTimeout(debounceTimer)
  debounceTimer = setTimeout(restart, DEBOUNCE_MS)
}

function restart(): void {
  const files = [...savedFiles]
  savedFiles.clear()
  currentRun.abort()
  currentRun = new AbortController()
  const { signal } = currentRun
  currentRunEnded = currentRunEnded.then(() => runAffectedTests(files, signal))
}

async function runAffectedTests(files: readonly string[], signal: AbortSignal): Promise<void> {
  console.clear()
  console.log(`Saved ${files.join(', ')}`)
  const unitTests = globSync('test/unit/**/*.test.ts', { cwd: ROOT }).map(withSlashes)
  const nearest = [...new Set(files.flatMap((file) => nearestTests(file, unitTests)))]
  const passed = nearest.length === 0 || (await runJest(['--runTestsByPath', ...nearest], signal))

  const importedFiles = files.filter((file) => !file.endsWith('.test.ts'))
  if (passed && importedFiles.length > 0) {
    console.log('\nRunning the other affected unit tests. The next save cancels them.')
    const exceptNearest = nearest.map((test) => `--testPathIgnorePatterns=${test}`)
    await runJest(['--passWithNoTests', ...exceptNearest, '--findRelatedTests', ...importedFiles], signal)
  }
  if (!signal.aborted) console.log('\nWaiting for the next save.')
}

/** Returns whether the tests passed. */
async function runJest(args: readonly string[], signal: AbortSignal): Promise<boolean> {
  if (signal.aborted) return false
  const jest = spawn(process.execPath, [...JEST, ...args], { cwd: ROOT, stdio: 'inherit' })
  signal.addEventListener('abort', () => jest.kill())
  const [status] = await once(jest, 'exit')
  return status === 0
}

for (const folder of WATCHED_FOLDERS) {
  watch(join(ROOT, folder), { recursive: true }, (_event, name) => {
    if (name) onFileEvent(`${folder}/${withSlashes(name)}`)
  })
}
console.log('Save a file to run its unit tests. Press Ctrl+C to stop.')
