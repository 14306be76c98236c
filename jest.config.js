import { execNode, isNodeTooOld, pinnedNode } from './scripts/pinned-node.js'
import { root, setUpIfNeeded } from './scripts/setup-state.js'
import { createConfig } from './test/support/jest/create-config.js'

// An editor may start Jest on a Node that is too old for the tests.
if (isNodeTooOld({ toRun: false })) {
  if (setUpIfNeeded({ toRun: false }) !== 0) process.exit(1)
  await execNode(pinnedNode(root), [...process.execArgv, ...process.argv.slice(1)])
}

// The slower tiers run only when the command line names a path in them, as an editor does.
const namesSlowTest = process.argv.some((arg) => /\btest[\\/]+(deep|full)\b/.test(arg))

export default createConfig(namesSlowTest ? ['quick', 'deep', 'full'] : ['quick'])
