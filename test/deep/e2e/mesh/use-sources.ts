/** Preloaded into the examples so that their package imports resolve to the source files. */
import { registerHooks } from 'node:module'

const SDK = new URL('../../../../src/mesh/sdk/index.ts', import.meta.url).href

registerHooks({
  resolve: (specifier, context, next) => next(specifier === 'gamemesh/gossip' ? SDK : specifier, context),
})
