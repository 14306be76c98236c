// What the Node scripts in this folder share. Each runs in its own temporary directory.
import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import { open } from 'lmdb'

export const { HOST = '', PORT = '', PLAYER_KEY = '' } = process.env

/** The peers are installed in the parent of the working directory. */
export const requirePeer = createRequire(resolve('../package.json'))

/** A `put` resolves after its commit is synced to disk. Puts that arrive during a sync share the next commit. */
export function openDatabase() {
  return open({ path: 'matches.mdb', overlappingSync: false, encoding: 'json' })
}
