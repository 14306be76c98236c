import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from '@jest/globals'

const HEAP = new URL('../../src/server/heap.ts', import.meta.url)

// V8 reports an unknown flag on standard error, and goes on without it.
it('[OPS-6] the pinned Node knows the flags that delay the memory reducer', async () => {
  const script = `import(${JSON.stringify(HEAP)}).then((heap) => heap.delayHeapShrinking())`
  const { stderr } = await promisify(execFile)(process.execPath, ['--eval', script], { env: {} })
  expect(stderr).toBe('')
})
