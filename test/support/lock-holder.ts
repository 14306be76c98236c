/**
 * Holds the write lock of an embedded data folder, like a server that is frozen in the middle of a write.
 *
 *    lock-holder <dataDir>   prints a line once it has the lock, and releases the lock on any input
 */
import { readSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { open } from 'lmdb'
import { DATA_FILE } from '#src/backend/storage/embedded/data-file.ts'

const STDIN = 0
const STDOUT = 1

const root = open({ path: join(process.argv[2] ?? '', DATA_FILE), overlappingSync: false })
root.transactionSync(() => {
  writeSync(STDOUT, 'holds it\n')
  readSync(STDIN, Buffer.alloc(1))
})
await root.close()
