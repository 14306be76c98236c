import { describe, expect, it } from '@jest/globals'
import { regionServer } from '#support/region-server.ts'
import { fixture, get } from '#support/backend/api-fixture.ts'

describe('GET /api/servers', () => {
  it.each(['main', 'regional'] as const)('lists the mesh members on a %s server', async (role) => {
    const { app, fakes } = fixture(role)
    const eu = regionServer('eu', { instance: 'one', baseUrl: 'http://eu', capacity: 10, activeSessions: 3 })
    fakes.members = [
      {
        name: 'a',
        address: '10.0.0.1:7946',
        status: 'alive',
        isSelf: true,
        descriptor: { ...eu, role: 'regional', version: '1.2.3' },
      },
      { name: 'b', address: '10.0.0.2:7946', status: 'suspect', isSelf: false },
    ]
    const { status, body } = await get(app, '/api/servers')
    expect(status).toBe(200)
    expect(body.servers).toEqual([
      {
        name: 'a',
        status: 'alive',
        is_self: true,
        mesh_address: '10.0.0.1:7946',
        role: 'regional',
        region: 'eu',
        instance: 'one',
        version: '1.2.3',
        base_url: 'http://eu',
        draining: false,
        capacity: 10,
        active_sessions: 3,
      },
      { name: 'b', status: 'suspect', is_self: false, mesh_address: '10.0.0.2:7946' },
    ])
  })
})
