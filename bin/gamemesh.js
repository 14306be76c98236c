#!/usr/bin/env node
// The `gamemesh` command, in plain JavaScript so that it starts on Node 20.
// It runs setup if needed, switches to the pinned Node if this one is too old, and then runs `dist`.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { execNode, isNodeTooOld, pinnedNode, SUPPORTED_VERSIONS } from '../scripts/pinned-node.js'
import { root, setUpIfNeeded } from '../scripts/setup-state.js'

const entryPoint = join(root, 'dist', 'cli', 'main.js')
const status = setUpIfNeeded({ toRun: true })

if (status !== 0) {
  process.exitCode = status
} else if (!isNodeTooOld({ toRun: true })) {
  await import(pathToFileURL(entryPoint).href)
} else if (existsSync(pinnedNode(root))) {
  await execNode(pinnedNode(root), [entryPoint, ...process.argv.slice(2)])
} else if (process.argv[2] === 'new') {
  // `npx gamemesh new` has no pinned Node, so that command uses only the APIs of Node 20.
  // The project downloads its own.
  await import(pathToFileURL(entryPoint).href)
} else {
  // npm has skipped the native packages that do not support this Node, and npx would reuse that incomplete copy.
  process.stderr.write(
    `gamemesh: Node ${SUPPORTED_VERSIONS} is required, but this is ${process.version}; ` +
      'upgrade Node, and then run "npx gamemesh@latest" instead of "npx gamemesh"\n',
  )
  process.exitCode = 1
}
