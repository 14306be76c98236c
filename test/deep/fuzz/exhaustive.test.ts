import { backend } from '../../fuzz/backend.ts'
import { fuzz } from '../../fuzz/harness.ts'
import { matches } from '../../fuzz/matches.ts'
import { mesh } from '../../fuzz/mesh.ts'
import { peers } from '../../fuzz/peers.ts'

const campaign = {
  title: '[FUZZ-1] survives each hostile value in each field of',
  isExhaustive: true,
  randomInputs: 0,
  seed: 1,
  minShare: 0.04,
}

fuzz(backend, campaign)
fuzz(peers, campaign)
fuzz(matches, campaign)
fuzz(mesh, campaign)
