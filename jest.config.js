import { execPinnedNode, isNodeTooOld } from './scripts/pinned-node.js'
import { createConfig } from './test/support/jest/create-config.js'

// npm and npx put the pinned Node on PATH, but an editor may start Jest on an older Node that cannot run TypeScript.
if (isNodeTooOld()) await execPinnedNode([...process.execArgv, ...process.argv.slice(1)])

// The slower tiers run only when the command line names a path in them, as an editor does.
const namesSlowTest = process.argv.some((arg) => /\btest[\\/]+(deep|full)\b/.test(arg))

export default createConfig(namesSlowTest ? ['quick', 'deep', 'full'] : ['quick'])
