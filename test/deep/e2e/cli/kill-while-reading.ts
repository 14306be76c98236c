// Preload this module to kill a process once it has handled the first chunk of its file stream number KILL_IN_STREAM.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'

const { createReadStream } = fs
let streams = 0

Reflect.set(fs, 'createReadStream', async function* (...args: Parameters<typeof createReadStream>) {
  const isFatal = ++streams === Number(process.env['KILL_IN_STREAM'])
  for await (const chunk of createReadStream(...args)) {
    yield chunk
    if (isFatal) process.kill(process.pid, 'SIGKILL')
  }
})
syncBuiltinESMExports()
