// JavaScript, because this package's type declarations do not match its ES module.
import DefaultSequencer from '@jest/test-sequencer'

const SLOW_FOLDERS = /[\\/]test[\\/]((deep|full)[\\/])?(browser|cassandra|conformance|contract|e2e|fuzz)[\\/]/

const isLikelySlow = ({ path, duration }) => duration === undefined && SLOW_FOLDERS.test(path)

/**
 * Jest starts the slowest files first. A fresh clone has no timings, so Jest goes by file size, and a short file that runs for a
 * minute would start last and leave the other workers idle.
 */
export default class Sequencer extends DefaultSequencer {
  sort(tests) {
    return super.sort(tests).toSorted((a, b) => Number(isLikelySlow(b)) - Number(isLikelySlow(a)))
  }
}
