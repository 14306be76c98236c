import { fuzzAftermath } from '#support/fuzz/aftermath/aftermath.ts'
import { createKeyspace } from '#support/fuzz/aftermath/cassandra.ts'

fuzzAftermath({
  title: '[FUZZ-2] after hostile strings, Cassandra',
  seed: 1,
  rounds: 2,
  createStore: createKeyspace,
})
