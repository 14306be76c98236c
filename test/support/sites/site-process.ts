import { setprivPrefix } from '../cassandra/java/node-process.ts'
import type { ProcessOptions } from '../server-process.ts'

const PRELOAD = import.meta.resolve('./preload.ts')

/**
 * Makes a process connect from a site's address, which tells the proxy where the process runs. The process does not
 * outlive the rig, even while it is frozen.
 */
export async function atAddress(address: string, options: ProcessOptions) {
  return {
    ...options,
    under: await setprivPrefix(),
    args: ['--import', PRELOAD, ...options.args],
    env: { RIG_SOURCE_ADDRESS: address, ...options.env },
  }
}
