import { fuzzAftermath } from '#support/fuzz/aftermath/aftermath.ts'
import { backend } from '#support/fuzz/backend.ts'
import { campaignSeed, fuzz } from '#support/fuzz/harness.ts'
import { matches } from '#support/fuzz/matches.ts'
import { mesh } from '#support/fuzz/mesh.ts'
import { peers } from '#support/fuzz/peers.ts'

const seed = campaignSeed()
const campaign = {
  title: `[FUZZ-1] survives random inputs (FUZZ_SEED=${seed}) in`,
  randomInputs: 250,
  seed,
  // Low enough that the strictest target, which accepts about 5% of inputs, never fails by chance.
  minShare: 0.005,
}

fuzz(backend, campaign)
fuzz(peers, campaign)
fuzz(matches, campaign)
fuzz(mesh, campaign)
fuzzAftermath({
  title: `[FUZZ-2] after hostile strings (FUZZ_SEED=${seed}), the embedded store`,
  seed,
  rounds: 50,
})
