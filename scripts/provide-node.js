// The `postinstall` script of a project from `gamemesh new`. It also updates a Node that it has downloaded before.
import { existsSync } from 'node:fs'
import { downloadPinnedNode, isNodeTooOld, pinnedNode } from './pinned-node.js'

if (isNodeTooOld({ toRun: true }) || existsSync(pinnedNode(process.cwd()))) downloadPinnedNode(process.cwd())
