import { expect, it } from '@jest/globals'
import type { IRouter } from 'express'
import { createGossiperApp } from '#src/gossiper/app.ts'
import { createMeshApp } from '#src/mesh-node/app.ts'
import { fixture } from '../backend/api-fixture.ts'
import { backend } from './backend.ts'
import { matches } from './matches.ts'
import { mesh } from './mesh.ts'
import { peers } from './peers.ts'

/** Lists the routes of a router and of the routers mounted on it, such as `PUT /keys/*key`. */
function listRoutes({ stack }: Pick<IRouter, 'stack'>): string[] {
  return stack.flatMap(({ route, handle }) => {
    if (!route) return 'stack' in handle ? listRoutes(handle as IRouter) : []
    // The layers that `all` adds have no method.
    const methods = new Set(route.stack.flatMap(({ method }) => method ?? []))
    return [...methods].map((method) => `${method.toUpperCase()} ${route.path}`)
  })
}

it('[FUZZ-1] every route that can take a body has a fuzz target', () => {
  // No handler runs, so the apps need no real dependencies.
  const unused = { node: {}, access: {} } as never
  const apps = [
    fixture('main', { demo: unused }).app,
    createMeshApp(unused, unused),
    createGossiperApp(unused),
  ]
  const routes = apps
    .flatMap(({ router }) => listRoutes(router))
    .filter((route) => !/^(GET|HEAD|DELETE) /.test(route))
  const fuzzed = [backend, peers, matches, mesh].flatMap(({ targets }) => Object.keys(targets))
  // These routes read no body.
  expect(routes.filter((route) => !fuzzed.includes(route))).toEqual([
    'POST /game/matches/:match_id/heartbeat',
    'POST /leave',
  ])
  // Guards against a change in Express that would hide the routes of an app.
  expect(routes).toEqual(expect.arrayContaining(['POST /game/start', 'POST /api/demo', 'POST /gossip']))
})
