import { expect, it } from '@jest/globals'
import { meshRoutes } from '../../src/mesh-node/router.ts'
import { gossipRoute } from '../../src/gossiper/gossip-route.ts'
import { playerRoutes } from '../../src/gossiper/router.ts'
import { serverRoutes } from '../../src/backend/api/server-routes.ts'
import { manualRuntime } from '../support/manual-runtime.ts'
import { FakeDeps } from '../backend/api/fixture.ts'
import { backend } from './backend.ts'
import { fuzz } from './harness.ts'
import { mesh } from './mesh.ts'
import { peers } from './peers.ts'

const campaign = {
  title: '[FUZZ-1] survives each hostile value in each field of',
  isExhaustive: true,
  randomInputs: 0,
  seed: 1,
  minShare: 0.04,
}

fuzz(backend, campaign)
fuzz(peers, campaign)
fuzz(mesh, campaign)

it('[FUZZ-2] every route that can take a body has a fuzz target', () => {
  // No handler runs, so the routes need no real dependencies.
  const unused = { pageFiles: [] } as never
  const routes = [
    ...serverRoutes({
      ...new FakeDeps().serverDeps(manualRuntime().runtime),
      demo: unused,
      console: unused,
    }),
    ...meshRoutes(unused, unused, unused),
    ...playerRoutes(unused),
    gossipRoute(unused),
  ]
  const fuzzed = [backend, peers, mesh].flatMap(({ targets }) => Object.keys(targets))
  const missing = routes
    .filter(({ method, takes }) => takes !== undefined || !['GET', 'DELETE'].includes(method))
    .map(({ method, path }) => `${method} ${path}`)
    .filter((route) => !fuzzed.includes(route))
  // It has no input, and stops the node.
  expect(missing).toEqual(['POST /leave'])
})
