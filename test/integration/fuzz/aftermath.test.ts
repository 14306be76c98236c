import { fuzzAftermath } from '#support/fuzz/aftermath/aftermath.ts'

// The seed is fixed, so that a commit always gets the same inputs. `test/full/fuzz` tries a new seed in every run.
fuzzAftermath({
  title: '[FUZZ-2] after hostile strings, the embedded store',
  seed: 1,
  rounds: 8,
})
