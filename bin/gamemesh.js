#!/usr/bin/env node
// The `gamemesh` command, in plain JavaScript so that it starts on Node 20. It runs setup if needed, switches to the pinned
// Node if one is installed, and then runs `dist`, or the sources if there is no build.
import { spawnSync } from 'node:child_process'
import { existsSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { execPinnedNode, isNodeTooOld, MIN_NODE_VERSION } from '../scripts/pinned-node.js'
import { isSetUp, pinnedNode, root } from '../scripts/setup-state.js'

/** Call this after setup, which may create `dist`. */
function findEntryPoint() {
  const built = join(root, 'dist', 'cli', 'main.js')
  return existsSync(built) ? built : join(root, 'src', 'cli', 'main.ts')
}

/** Setup runs in a child process so that its signal handlers do not remain in the server. */
function runSetup() {
  const result = spawnSync(process.execPath, [join(root, 'scripts', 'setup.js')], { stdio: 'inherit' })
  return result.status ?? 1
}

function isPinnedNode() {
  return realpathSync(pinnedNode) === realpathSync(process.execPath)
}

async function main() {
  const status = isSetUp() ? 0 : runSetup()
  if (status !== 0) {
    process.exitCode = status
  } else if (existsSync(pinnedNode) && !isPinnedNode()) {
    await execPinnedNode([findEntryPoint(), ...process.argv.slice(2)])
  } else if (isNodeTooOld()) {
    process.stderr.write(
      `gamemesh: Node ${MIN_NODE_VERSION.join('.')} or later is required, but this is ${process.version}\n`,
    )
    process.exitCode = 1
  } else {
    await import(pathToFileURL(findEntryPoint()).href)
  }
}

await main()
