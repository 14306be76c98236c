import { registerHooks } from 'node:module'
import { fileURLToPath } from 'node:url'
import { killDescendants } from './kill-descendants.ts'
import { isSkipped } from './skipped-projects.ts'

const GLOBALS = ['afterAll', 'afterEach', 'beforeAll', 'beforeEach', 'describe', 'expect', 'it', 'jest']
const GLOBALS_MODULE = `data:text/javascript,export const { ${GLOBALS.join(', ')} } = globalThis`
const SKIPPED_TEST = "it.skip('needs a service that is unavailable', () => {})"

registerHooks({
  // Tests import `@jest/globals` for its types, but only Jest's default runner can load that package.
  resolve: (specifier, context, next) =>
    specifier === '@jest/globals' ? { url: GLOBALS_MODULE, shortCircuit: true } : next(specifier, context),
  // Jest has already selected the files by the time `globalSetup` finds that a service is unavailable.
  load: (url, context, next) =>
    /^file:.*\.test\.ts\b/.test(url) && isSkipped(fileURLToPath(url))
      ? { format: 'module', source: SKIPPED_TEST, shortCircuit: true }
      : next(url, context),
})

// The browser tests strip types with an experimental function, which would warn in every worker.
const [printWarning] = process.listeners('warning')
process.removeAllListeners('warning').on('warning', (warning) => {
  if (!warning.message.startsWith('stripTypeScriptTypes')) printWarning?.(warning)
})

// Jest disconnects when the run ends or Jest is killed.
// Processes that a failed test left behind must not outlive the worker.
process.once('disconnect', () => {
  killDescendants()
  process.exit()
})
// With `--runInBand` this is Jest's main process, which that listener would keep alive if it has an IPC channel.
if (!process.env['TINYPOOL_WORKER_ID']) process.channel?.unref()
