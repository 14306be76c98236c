import { fuzzAftermath } from '#support/fuzz/aftermath/aftermath.ts'
import { createKeyspace } from '#support/fuzz/aftermath/cassandra.ts'
import { campaignSeed } from '#support/fuzz/harness.ts'

const seed = campaignSeed()

fuzzAftermath({
  title: `[FUZZ-2] after hostile strings (FUZZ_SEED=${seed}), Cassandra`,
  seed,
  rounds: 20,
  createStore: createKeyspace,
})
