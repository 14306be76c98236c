import { describe, expect, it } from '@jest/globals'
import { resolve } from 'node:path'
import { localServers, portProblems, attributeToHost } from '#src/cli/up/local-servers.ts'
import { formatBanner } from '#src/cli/up/up.ts'
import { loadConfig, tryLoadConfig } from '#src/backend/config/server-config.ts'

function loadConfigs(environment: Record<string, string>, choices = {}) {
  return localServers(environment, choices).servers.map((server) => {
    const result = tryLoadConfig(server.environment)
    if (!result.ok) throw new Error(JSON.stringify(result.problems))
    return { ...result.config, getSecrets: undefined }
  })
}

describe('the servers of "gamemesh up"', () => {
  it('[CLI-2] default to main, eu and us on loopback ports 8080 to 8082, with an embedded store in ./data', () => {
    const [main, eu, us] = loadConfigs({})
    const storage = { kind: 'embedded', dataDir: resolve('data') }
    expect(main).toMatchObject({ role: 'main', region: 'main', host: '127.0.0.1', port: 8080, storage })
    const mainServerUrl = 'http://127.0.0.1:8080'
    expect(eu).toMatchObject({ role: 'regional', region: 'eu', port: 8081, mainServerUrl, storage })
    expect(us).toMatchObject({ role: 'regional', region: 'us', port: 8082, mainServerUrl, storage })
    expect(us?.publicUrl).toBe('http://127.0.0.1:8082')
  })

  it('[MATCH-21] all have a shared-state duel queue and a cards queue with rules, unless MATCH_QUEUES is set', () => {
    const queues = localServers({}, {}).servers.map(
      ({ environment }) => loadConfig(environment).getSecrets().queues,
    )
    // On a busy or distant machine, two tabs can measure different nearest regions. They must still meet.
    const latencyMs = [60, 10_000]
    const duel = expect.objectContaining({ teams: 2, teamSize: 1, latencyMs, allocator: undefined })
    expect(queues.map((byName) => byName?.get('duel'))).toEqual([duel, duel, duel])
    for (const byName of queues) expect(byName?.get('cards')?.rules).toBeDefined()
    const { servers } = localServers({ MATCH_QUEUES: 'mine.json' }, {})
    expect(servers.map(({ environment }) => environment['MATCH_QUEUES'])).toEqual(Array(3).fill('mine.json'))
  })

  it('[CLI-871] leave the queues to a program, and print how to kill a region', () => {
    const local = localServers({}, { program: 'server.ts', dataDir: 'data.cluster' })
    for (const { environment } of local.servers) expect(environment).not.toHaveProperty('MATCH_QUEUES')
    expect(formatBanner(local, 0, 'linux')).toMatch(/^ {2}touch '?data\.cluster.eu\.down/m)
  })

  it('[CLI-2] take the port and folder from flags first, and then from PORT and DATA_DIR', () => {
    const ports = (...args: Parameters<typeof loadConfigs>) => loadConfigs(...args).map(({ port }) => port)
    expect(ports({ PORT: '9000' })).toEqual([9000, 9001, 9002])
    expect(ports({ PORT: '9000' }, { port: 7000 })).toEqual([7000, 7001, 7002])
    expect(localServers({ DATA_DIR: '/srv/a' }, {}).dataDir).toBe(resolve('/srv/a'))
    expect(localServers({ DATA_DIR: '/srv/a' }, { dataDir: '/srv/b' }).dataDir).toBe(resolve('/srv/b'))
  })

  it.each(['0', 'abc', '65534', '-1'])(
    '[CLI-2] reject PORT=%s because they need three consecutive ports',
    (port) => {
      const message = `"${port}" is not a whole number from 1 to 65533 (main uses this port; eu and us use the next two)`
      expect(portProblems({ PORT: port }, {})).toEqual([{ source: 'PORT', message }])
      expect(portProblems({ PORT: port }, { port: 9080 })).toEqual([])
    },
  )

  it.each(['1', ' 65533 ', ''])('[CLI-2] accept PORT="%s"', (port) => {
    expect(portProblems({ PORT: port }, {})).toEqual([])
  })

  it.each(['fe80::1%eth0', '999.1.1.1'])(
    '[CFG-3] attribute the errors that HOST=%s causes to HOST only',
    (host) => {
      const [main] = localServers({ HOST: host, LOG_LEVEL: 'loud' }, {}).servers
      const result = tryLoadConfig(main?.environment ?? {})
      const notices = attributeToHost(result.ok ? [] : result.problems, host)
      expect(notices.map(({ source }) => source)).toEqual(['HOST', 'LOG_LEVEL'])
      expect(notices[0]?.message).toContain(`"${host}"`)
    },
  )

  it('[CLI-2] ignore variables that configure a single server', () => {
    const described = {
      IS_MAIN: 'false',
      REGION: 'asia',
      MAIN_SERVER_URL: 'http://elsewhere',
      PUBLIC_URL: 'http://elsewhere',
      INSTANCE_ID: 'asia-2',
      REGION_CAPACITY: '1',
      STORAGE: 'cassandra',
      CASSANDRA_HOSTS: 'db',
    }
    expect(loadConfigs(described)).toEqual(loadConfigs({}))
  })

  it('[CLI-2] inherit all other variables', () => {
    expect(loadConfigs({ LOG_LEVEL: 'debug', PLACEMENT_POLICY: 'round-robin' })[0]).toMatchObject({
      logLevel: 'debug',
      placementPolicy: 'round-robin',
    })
  })

  it('[CLI-2] use loopback URLs when they listen on all interfaces', () => {
    const urls = (host: string) => localServers({ HOST: host }, {}).servers.map(({ url }) => url)[1]
    expect(urls('0.0.0.0')).toBe('http://127.0.0.1:8081')
    expect(urls('::1')).toBe('http://[::1]:8081')
    expect(urls('10.0.0.5')).toBe('http://10.0.0.5:8081')
  })

  it('[CLI-2] print a banner with their addresses, a sample request, their folders and how to stop them', () => {
    const text = formatBanner(localServers({}, { dataDir: '/srv/data' }), 1_900, 'linux')
    expect(text).toMatch(/^Gamemesh \S+ is ready \(1\.9 s\)$/m)
    expect(text).toMatch(/^ {2}Open +http:\/\/localhost:8080 /m)
    expect(text).toContain('eu :8081, us :8082')
    expect(text).toMatch(/^ {2}curl -X POST http:\/\/localhost:8080\/game\/start .*"user_id":"alice"/m)
    expect(text).toContain(resolve('/srv/data/logs'))
    expect(text).toContain('Ctrl-C')
  })
})
