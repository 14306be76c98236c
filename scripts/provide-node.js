// The `postinstall` script of a project from `gamemesh new`. It also updates a Node that it has downloaded before.
import { existsSync } from 'node:fs'
import { downloadPinnedNode, isNodeTooOld, pinnedNode, runNpm } from './pinned-node.js'

const project = process.cwd()

if (isNodeTooOld({ toRun: true }) || existsSync(pinnedNode(project))) {
  downloadPinnedNode(project)
  // Adds the native packages that npm has skipped on the old Node. npm crashes in a folder that pnpm has installed.
  if (!existsSync('node_modules/.pnpm')) runNpm('install --no-save --ignore-scripts', { cwd: project })
}
