// Preload this module to kill a process when the list of files in DATA_DIR has changed KILL_AT_CHANGE times.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'

const { DATA_DIR = '', KILL_AT_CHANGE } = process.env
let listing: string | undefined
let changes = 0

function check(): void {
  const current = fs.existsSync(DATA_DIR) ? fs.readdirSync(DATA_DIR).join() : undefined
  if (current === listing) return
  listing = current
  if (++changes === Number(KILL_AT_CHANGE)) process.kill(process.pid, 'SIGKILL')
}

for (const name of ['mkdirSync', 'openSync', 'writeFileSync', 'rmSync'] as const) {
  const original = fs[name]
  Reflect.set(fs, name, (...args: unknown[]) => {
    const result: unknown = Reflect.apply(original, fs, args)
    check()
    return result
  })
}
syncBuiltinESMExports()

/** Detects the changes that LMDB and asynchronous calls make. */
function checkEveryTick(): void {
  check()
  setImmediate(checkEveryTick).unref()
}
checkEveryTick()
