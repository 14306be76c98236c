import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

setFlagsFromString('--expose-gc')
export const collectGarbage: () => void = runInNewContext('gc')
// A changed flag would invalidate the compile cache for the worker's remaining files.
setFlagsFromString('--no-expose-gc')
