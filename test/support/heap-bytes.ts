import { getHeapSpaceStatistics } from 'node:v8'
import { collectGarbage } from './collect-garbage.ts'

/** Returns the size of the live objects. Omits code, which V8 adds and drops at any time. */
export function heapBytes(): number {
  collectGarbage()
  collectGarbage()
  return getHeapSpaceStatistics()
    .filter((space) => !/code|trusted/.test(space.space_name))
    .reduce((sum, space) => sum + space.space_used_size, 0)
}
