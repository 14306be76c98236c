import { backend } from '#support/fuzz/backend.ts'
import { fuzz } from '#support/fuzz/harness.ts'
import { matches } from '#support/fuzz/matches.ts'
import { mesh } from '#support/fuzz/mesh.ts'
import { peers } from '#support/fuzz/peers.ts'

// The seed is fixed, so that a commit always gets the same result. `random.test.ts` tries a new seed in every run.
const campaign = {
  title: '[FUZZ-1] survives each hostile value in each field of',
  stride: 1,
  randomInputs: 25,
  seed: 1,
  minShare: 0.04,
}

fuzz(backend, campaign)
fuzz(peers, campaign)
fuzz(matches, campaign)
fuzz(mesh, campaign)
