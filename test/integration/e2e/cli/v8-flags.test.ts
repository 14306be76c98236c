import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from '@jest/globals'
import { SERVER_V8_FLAGS } from '#src/cli/v8-flags.ts'

const MODULE = new URL('../../../../dist/cli/v8-flags.js', import.meta.url)
const SET_FLAGS = `(await import(${JSON.stringify(MODULE)})).setMissingV8Flags()`
/**
 * Retains every object from one allocation site, and then prints the generation in which optimized code allocates the
 * next.
 */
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

function runNode(script: string, extraFlags: readonly string[] = []) {
  // V8 pretenures only once the young generation has grown.
  const flags = [
    '--allow-natives-syntax',
    '--expose-gc',
    '--no-maglev',
    '--min-semi-space-size=64',
    '--max-semi-space-size=64',
    '--input-type=module',
  ]
  return promisify(execFile)(process.execPath, [...flags, ...extraFlags, '--eval', script], { env: {} })
}

// V8 reports an unknown flag on standard error, and then ignores it.
it('Node supports the flags that delay the memory reducer', async () => {
  expect(await runNode(SET_FLAGS)).toMatchObject({ stderr: '' })
})

it('new objects start in the young generation, even if earlier objects from the same allocation site survived', async () => {
  expect(await runNode(ALLOCATE)).toMatchObject({ stdout: 'old\n' })
  expect(await runNode(`${SET_FLAGS};${ALLOCATE}`)).toMatchObject({ stdout: 'young\n' })
  expect(await runNode(ALLOCATE, SERVER_V8_FLAGS)).toMatchObject({ stdout: 'young\n' })
})

it('a server sets the flags, because its Docker image does not', async () => {
  // The server stops at once, because its data folder is a file.
  const environment = { STORAGE: 'embedded', DATA_DIR: import.meta.filename, PORT: '0', LOG_LEVEL: 'error' }
  const serve = `const { runOneServer } = await import(${JSON.stringify(new URL('serve.js', MODULE))})
    await runOneServer(${JSON.stringify({ environment, invalidLines: [] })})`

  expect(await runNode(`${serve};${ALLOCATE}`)).toMatchObject({ stdout: 'young\n' })
})

it("a flag on Node's command line takes precedence", async () => {
  const output = await runNode(`${SET_FLAGS};${ALLOCATE}`, ['--allocation-site-pretenuring'])
  expect(output).toMatchObject({ stdout: 'old\n' })
})
