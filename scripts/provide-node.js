// The `postinstall` script of a project from `gamemesh new`.
import { downloadPinnedNode, isNodeTooOld } from './pinned-node.js'

if (isNodeTooOld({ toDevelop: false })) downloadPinnedNode(process.cwd())
