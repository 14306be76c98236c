import childProcess from 'node:child_process'
import { syncBuiltinESMExports } from 'node:module'

const LAUNCHERS = ['exec', 'execFile', 'execFileSync', 'execSync', 'fork', 'spawn', 'spawnSync']

function forbidden(): never {
  throw new Error('a unit test must not start a process; move this test to test/integration/e2e')
}

// With `--runInBand`, all projects share Jest's main process, and the others need to start processes.
if (process.env['TINYPOOL_WORKER_ID']) {
  for (const name of LAUNCHERS) Object.assign(childProcess, { [name]: forbidden })
  syncBuiltinESMExports()
}
