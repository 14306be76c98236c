// JavaScript, because this package's type declarations do not match its ES module.
import DefaultSequencer from '@jest/test-sequencer'
import { relative, sep } from 'node:path'

/** The folders that have slow files, slowest last. */
const SLOW_FOLDERS = ['contract', 'e2e', 'browser', 'conformance', 'packages', 'fuzz', 'cassandra', 'full']

function estimatedSlowness({ path, duration, context }) {
  if (duration !== undefined) return -1
  const folders = relative(context.config.rootDir, path).split(sep)
  return SLOW_FOLDERS.findLastIndex((folder) => folders.includes(folder))
}

/**
 * Jest starts the slowest files first. A fresh clone has no timings, so Jest goes by file size, and a short file that
 * runs for a minute would start last and leave the other workers idle.
 */
export default class Sequencer extends DefaultSequencer {
  sort(tests) {
    return super.sort(tests).toSorted((a, b) => estimatedSlowness(b) - estimatedSlowness(a))
  }
}
