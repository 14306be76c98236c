import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from '@jest/globals'

const HEAP = new URL('../../../src/backend/heap.ts', import.meta.url)
const TUNE = `(await import(${JSON.stringify(HEAP)})).tuneGarbageCollector()`
/** Keeps all objects of one allocation site, then prints where its optimised code puts the next one. */
const ALLOCATE = `
  const allocate = () => ({ listeners: [] });
  %PrepareFunctionForOptimization(allocate);
  globalThis.kept = [];
  for (let round = 0; round < 4; round++) {
    kept.push(Array.from({ length: 500 }, allocate));
    gc({ type: 'minor' });
  }
  %OptimizeFunctionOnNextCall(allocate);
  console.log(%InYoungGeneration(allocate()) ? 'young' : 'old')`

function runNode(script: string) {
  // V8 pretenures only once the young generation has grown.
  const flags = [
    '--allow-natives-syntax',
    '--expose-gc',
    '--no-maglev',
    '--min-semi-space-size=64',
    '--max-semi-space-size=64',
    '--input-type=module',
  ]
  return promisify(execFile)(process.execPath, [...flags, '--eval', script], { env: {} })
}

// V8 reports an unknown flag on standard error, and goes on without it.
it('[OPS-6] the pinned Node knows the flags that delay the memory reducer', async () => {
  expect(await runNode(TUNE)).toMatchObject({ stderr: '' })
})

it('[OPS-7] new objects are young, although earlier ones of their allocation site have survived', async () => {
  expect(await runNode(ALLOCATE)).toMatchObject({ stdout: 'old\n' })
  expect(await runNode(`${TUNE};${ALLOCATE}`)).toMatchObject({ stdout: 'young\n' })
})
