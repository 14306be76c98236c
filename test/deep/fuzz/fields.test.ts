import { backend } from '#support/fuzz/backend.ts'
import { fuzz } from '#support/fuzz/harness.ts'
import { matches } from '#support/fuzz/matches.ts'
import { mesh } from '#support/fuzz/mesh.ts'
import { peers } from '#support/fuzz/peers.ts'

// The seed is fixed, so that a commit always gets the same result. `test/full/fuzz` tries a new seed in every run.
const campaign = {
  title: '[FUZZ-1] survives each class of hostile value in each field of',
  // Each class has at least four values. `test/full/fuzz` tries them all.
  stride: 4,
  randomInputs: 15,
  seed: 1,
  minShare: 0.04,
}

fuzz(backend, campaign)
fuzz(peers, campaign)
fuzz(matches, campaign)
fuzz(mesh, campaign)
