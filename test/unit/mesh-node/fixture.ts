import request from 'supertest'
import { errorOnlyLogger } from '#src/base/logger-port.ts'
import { createMeshApp } from '#src/mesh-node/app.ts'
import { EventStreams } from '#src/mesh-node/event-streams.ts'
import type { NodeAccess } from '#src/mesh-node/node-access.ts'
import { manualRuntime } from '#support/manual-runtime.ts'
import { FakeNode } from './fake-node.ts'

/** A supertest client for the app of a fake node, and the errors that the app logs. */
export function meshFixture(access: NodeAccess = { security: 'plain', openReads: false }) {
  const node = new FakeNode()
  const errors: string[] = []
  const app = createMeshApp(
    {
      node,
      access,
      hostNames: ['node.example'],
      runtime: manualRuntime().runtime,
      log: errorOnlyLogger((line) => errors.push(line)),
    },
    new EventStreams(),
  )
  return { node, errors, api: request(app) }
}
