import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { describe, expect, it } from '@jest/globals'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { parse } from 'yaml'
import { variables as serverVariables } from '#src/backend/config/variables.ts'
import { IMAGE_SETTINGS, settingsAsJvmFlags } from '#support/cassandra/settings.ts'
import {
  PLAYER_KEY,
  parseConfig,
  longestStopMs,
  unknownVariables,
  wrongVariables,
} from '#support/server-environment.ts'

const ROOT = join(import.meta.dirname, '../../..')
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8')

type Variables = Readonly<Record<string, string>>

interface Service {
  readonly image: string
  readonly build?: string
  readonly pull_policy?: string
  readonly container_name?: string
  readonly logging: { readonly options: Variables }
  readonly restart: string
  readonly mem_limit: string
  readonly networks?: readonly string[]
  readonly stop_grace_period: string
  readonly ports: readonly string[]
  readonly env_file?: string
  readonly environment: Variables
  readonly volumes: readonly (string | { readonly source: string; readonly target: string })[]
  readonly depends_on?: Readonly<Record<string, { readonly condition: string }>>
}

type Services = Readonly<Record<'cassandra' | 'main' | 'eu' | 'us' | 'caddy', Service>>

/** Resolves the forms of interpolation that Compose 1.29 supports, with these variables in `.env`. */
function parseCompose(text: string, variables: Variables = {}) {
  const substitute = (_: string, name: string, operator?: string, operand = '') => {
    if (operator === ':?' && !variables[name]) throw new Error(operand)
    return variables[name] || operand
  }
  const json = JSON.stringify(parse(text, { merge: true }))
  return JSON.parse(json.replaceAll(/\$\{(\w+)(?:(:[-?])([^}]*))?\}/g, substitute))
}

const readServices = (variables?: Variables): Services =>
  parseCompose(read('docker-compose.yml'), variables).services

/** The services after Compose has merged the public file into the main file. */
function readPublicServices(variables: Variables): Services {
  const services: Record<string, Service> = { ...readServices(variables) }
  const overrides: Services = parseCompose(read('docker-compose.public.yml'), variables).services
  for (const [name, override] of Object.entries(overrides)) {
    const environment = { ...services[name]?.environment, ...override.environment }
    services[name] = { ...services[name], ...override, environment }
  }
  return services as Services
}

/** Returns the variables that a server starts with, except the one that names a path inside the container. */
function serverEnvironment({ env_file = '', environment }: Service, variables: Variables = {}) {
  const passed = read(env_file).split('\n')
  const entries = [
    ...Object.entries(variables).filter(([name]) => passed.includes(name)),
    ...Object.entries<unknown>(environment).filter(([name]) => name !== 'MATCH_QUEUES'),
  ]
  return Object.fromEntries(entries.map(([name, value]) => [name, String(value)]))
}

const serversOf = ({ main, eu, us }: Services) => [main, eu, us]

/** Returns the configurations of main, eu and us with these variables in `.env`. */
function serverConfigs(variables: Variables, readStack: (variables: Variables) => Services = readServices) {
  return serversOf(readStack(variables)).map((server) => parseConfig(serverEnvironment(server, variables)))
}

const playerUrls = (...args: Parameters<typeof serverConfigs>) =>
  serverConfigs(...args).map(({ playerUrl }) => playerUrl)

/** Returns the host path that each server reads as MATCH_QUEUES. */
function queuePaths(services: Services): (string | undefined)[] {
  return serversOf(services).map(({ volumes, environment }) => {
    const mounts = volumes.filter((volume) => typeof volume !== 'string')
    return mounts.find(({ target }) => target === environment['MATCH_QUEUES'])?.source
  })
}

function queueNames(services: Services): string[] {
  const [path = '', ...others] = new Set(queuePaths(services))
  expect(others).toEqual([])
  return [
    ...(parseConfig({ MATCH_QUEUES: resolve(ROOT, path) })
      .getSecrets()
      .queues?.keys() ?? []),
  ]
}

/** These describe one server or its connection to the store, so they must never come from `.env`. */
const CONTAINER_SPECIFIC =
  /^(HOST|PORT|REGION|IS_MAIN|INSTANCE_ID|MESH_ADDRESS|STORAGE|\w+_DIR|\w+_URL|REGION_LOCATION|CASSANDRA_(HOSTS|USERNAME|PASSWORD|LOCAL_DC|REPLICATION|TLS\w*))$/

const PUBLIC = { DOMAIN: 'game.example', PLAYER_KEY }

const { cassandra, main, eu, us } = readServices()
const publicServices = readPublicServices(PUBLIC)
const { caddy } = publicServices

describe.each(['docker-compose.yml', 'docker-compose.public.yml'])('%s', (file) => {
  const compose = parseCompose(read(file), PUBLIC)

  it('conforms to the Compose Specification', () => {
    const ajv = new Ajv2020({ strict: false, allErrors: true, validateFormats: false })
    const validate = ajv.compile(JSON.parse(read('test/repository/deploy/schemas/compose-spec.schema.json')))
    validate(compose)
    expect(validate.errors).toBeNull()
    expect(validate({ services: { main: { ...main, port: '8080' } } })).toBe(false)
  })

  it('[OPS-9] uses only features that Compose 1.29 supports', () => {
    expect(Object.keys(compose).filter((key) => !/^(x-.*|services|networks|volumes)$/.test(key))).toEqual([])
    expect(JSON.stringify(compose)).not.toContain('$')
  })
})

describe('the Compose stack', () => {
  it('runs Cassandra, main and two regions', () => {
    expect(Object.keys(readServices())).toEqual(['cassandra', 'main', 'eu', 'us'])
  })

  it('[CAS-43] waits an hour for Cassandra', () => {
    expect(main.environment['STORAGE_WAIT_SECONDS']).toBe('3600')
  })

  it('runs Cassandra 5.0 as game-cassandra, reachable only from the host regardless of BIND', () => {
    expect(cassandra.image).toBe('cassandra:5.0')
    expect(cassandra.container_name).toBe('game-cassandra')
    const { ports } = readServices({ BIND: '0.0.0.0' }).cassandra
    expect(ports).toEqual(['127.0.0.1:9042:9042', '127.0.0.1:7000-7001:7000-7001'])
  })

  it.each(['README.md', 'README.ru.md'])(
    '[OPS-2] matches the `docker run` command in %s, which also publishes Cassandra only on localhost',
    (page) => {
      expect(/docker run .*? -p (\S+)/.exec(read(page))?.[1]).toBe(cassandra.ports[0])
    },
  )

  it("[OPS-20] limits every container's memory, with room for the measured load and for Cassandra's heap", () => {
    const mebibytes = (size = '') => Number(/^(\d+)g$/i.exec(size)?.[1]) * 1024
    const measured = [...read('bench/README.md').matchAll(/\| (\d+) MiB \|/g)].map(([, size]) => Number(size))
    expect(measured).not.toEqual([])
    for (const { mem_limit } of [main, eu, us])
      expect(mebibytes(mem_limit)).toBeGreaterThan(1.5 * Math.max(...measured))
    expect(mebibytes(cassandra.mem_limit)).toBe(3 * mebibytes(cassandra.environment['MAX_HEAP_SIZE']))
    expect(mebibytes(caddy.mem_limit)).toBeGreaterThan(0)
  })

  it('caps the heap and keeps the data in a named volume', () => {
    expect(cassandra.environment).toMatchObject({ MAX_HEAP_SIZE: '1G' })
    // Cassandra 5.0 ignores this variable, and prints a warning about it.
    expect(cassandra.environment).not.toHaveProperty('HEAP_NEWSIZE')
    expect(cassandra.volumes).toContain('cassandra-data:/var/lib/cassandra')
  })

  it('[OPS-8] runs Cassandra with group commit and Paxos v2, like the tests', () => {
    const flags = settingsAsJvmFlags(IMAGE_SETTINGS)
    expect(flags).toContain('-Dcassandra.settings.commitlog_sync=group')
    expect(cassandra.environment['JVM_EXTRA_OPTS']?.split(/\s+/)).toEqual(flags)
  })

  it('starts the servers once Cassandra is healthy, and the regions once main is healthy', () => {
    const healthy = { condition: 'service_healthy' }
    expect(main.depends_on).toEqual({ cassandra: healthy })
    expect(eu.depends_on).toEqual({ main: healthy })
    expect(us.depends_on).toEqual(eu.depends_on)
  })

  it.each([
    { name: 'main', service: main, port: 8080, role: 'main' },
    { name: 'eu', service: eu, port: 8081, role: 'regional' },
    { name: 'us', service: us, port: 8082, role: 'regional' },
  ])('serves $name on $port', ({ name, service, port, role }) => {
    expect(service.ports).toEqual([`127.0.0.1:${port}:${port}`])
    expect(parseConfig(serverEnvironment(service))).toMatchObject({
      region: name,
      host: '0.0.0.0',
      port,
      role,
    })
  })

  it.each([
    { name: 'eu', service: eu, publicUrl: 'http://eu:8081' },
    { name: 'us', service: us, publicUrl: 'http://us:8082' },
  ])("configures $name and main with each other's addresses", ({ service, publicUrl }) => {
    expect(parseConfig(serverEnvironment(service))).toMatchObject({
      mainServerUrl: 'http://main:8080',
      publicUrl,
    })
  })

  it('builds one shared image for all servers', () => {
    const servers = [main, eu, us]
    expect(new Set(servers.map(({ image }) => image))).toEqual(new Set(['gamemesh:local']))
    expect(servers.map(({ build, pull_policy }) => build ?? pull_policy)).toEqual(['.', 'never', 'never'])
  })

  it('sets only known variables, and points all servers to the same store', () => {
    for (const { environment } of [main, eu, us]) {
      expect(unknownVariables(environment)).toEqual(['GAMEMESH_COMMAND'])
      expect(environment).toMatchObject({
        CASSANDRA_HOSTS: 'cassandra:9042',
        CASSANDRA_KEYSPACE: 'game_backend',
      })
    }
  })

  it('[OPS-9] passes every variable from .env to the servers, except the container-specific ones', () => {
    const tracing = read('docs/operate/monitoring.md').match(/OTEL_\w+/g) ?? []
    const names = [...new Set([...Object.keys(serverVariables), ...tracing])]
    const variables = Object.fromEntries(names.map((name) => [name, 'from .env']))
    // MATCH_QUEUES is passed as a mount.
    const expected = names.filter((name) => !CONTAINER_SPECIFIC.test(name) && name !== 'MATCH_QUEUES')
    for (const server of serversOf(readServices(variables))) {
      const environment = serverEnvironment(server, variables)
      expect(names.filter((name) => environment[name] === 'from .env')).toEqual(expected)
    }
  })

  it('[OPS-1560] logs requests, unless LOG_LEVEL is higher', () => {
    for (const { logLevel } of serverConfigs({})) expect(logLevel).toBe('info')
    for (const { logLevel } of serverConfigs({ LOG_LEVEL: 'warn' })) expect(logLevel).toBe('warn')
    for (const { logLevel } of serverConfigs(PUBLIC, readPublicServices)) expect(logLevel).toBe('info')
  })

  it('[MATCH-21] gives every server the example queues, or those in MATCH_QUEUES', () => {
    expect(queueNames(readServices())).toEqual(['duel', 'cards'])
    expect(queuePaths(readServices({ MATCH_QUEUES: './mine' }))).toEqual(['./mine', './mine', './mine'])
  })

  it('[OPS-9] advertises URLs that players can reach', () => {
    expect(playerUrls({})).toEqual([8080, 8081, 8082].map((port) => `http://localhost:${port}`))
    expect(playerUrls({ BIND: '10.0.0.4' })).toEqual(
      [8080, 8081, 8082].map((port) => `http://10.0.0.4:${port}`),
    )
    for (const BIND of ['0.0.0.0', '[::]'])
      expect(playerUrls({ BIND })).toEqual([undefined, undefined, undefined])
  })

  it('runs asia like the other regions with the block from the guide', () => {
    const [, block = ''] = /```yaml\n([^]*?)```/.exec(read('docs/operate/adding-a-region.md')) ?? []
    const file = read('docker-compose.yml').replace(/^volumes:/m, (line) => block + line)
    const likeUs = JSON.stringify(us)
      .replaceAll(/\bus\b/g, 'asia')
      .replaceAll('8082', '8083')
      .replace('39,-77.5', '1.35,103.8')
    expect(parseCompose(file).services.asia).toEqual(JSON.parse(likeUs))
  })

  it('restarts every service, rotates its log, and never mounts the Docker socket', () => {
    for (const { restart, logging, volumes } of Object.values(publicServices)) {
      expect(restart).toBe('unless-stopped')
      expect(logging.options).toHaveProperty('max-size')
      expect(JSON.stringify(volumes)).not.toContain('docker.sock')
    }
  })

  it("sets a stop timeout longer than the server's shutdown grace period", () => {
    for (const service of [main, eu, us]) {
      const graceMs = Number(/^(\d+)s$/.exec(service.stop_grace_period)?.[1]) * 1000
      expect(graceMs).toBeGreaterThan(longestStopMs(serverEnvironment(service)))
    }
  })

  it('[OPS-2] exposes the servers to the network only if BIND is set', () => {
    expect(serversOf(readServices({ BIND: '0.0.0.0' })).flatMap(({ ports }) => ports)).toEqual([
      '0.0.0.0:8080:8080',
      '0.0.0.0:8081:8081',
      '0.0.0.0:8082:8082',
    ])
  })
})

describe('the public Compose stack', () => {
  it.each(['DOMAIN', 'PLAYER_KEY'])('[OPS-2] does not start without %s', (name) => {
    expect(() => readPublicServices({ ...PUBLIC, [name]: '' })).toThrow(`need ${name}`)
  })

  it('[OPS-2] requires a player key on every server', () => {
    for (const server of serversOf(publicServices))
      expect(wrongVariables({ ...serverEnvironment(server), PLAYER_KEY: '' })).toEqual(['PLAYER_KEY'])
  })

  it('[OPS-2] lets Caddy reach the public servers, but neither Cassandra nor a server without the public file', () => {
    const networksOf = ({ networks = ['default'] }: Service) => new Set(networks)
    const neighbors = (service: Service, services: Services) =>
      Object.entries(services)
        .filter(([, other]) => other !== service && !networksOf(other).isDisjointFrom(networksOf(service)))
        .map(([name]) => name)
    expect(neighbors(publicServices.cassandra, publicServices)).toEqual(['main', 'eu', 'us'])
    expect(neighbors(caddy, publicServices)).toEqual(['main', 'eu', 'us'])
    expect(neighbors(caddy, readServices())).toEqual([])
  })

  it('[OPS-2] advertises only URLs under DOMAIN, and passes the domain to Caddy', () => {
    for (const BIND of ['', '0.0.0.0'])
      expect(playerUrls({ ...PUBLIC, BIND }, readPublicServices)).toEqual([
        'https://game.example',
        'https://game.example/eu',
        'https://game.example/us',
      ])
    expect(caddy.environment).toEqual({ DOMAIN: 'game.example' })
  })

  it('[MATCH-21] has only the queues in MATCH_QUEUES', () => {
    expect(queueNames(publicServices)).toEqual([])
    const services = readPublicServices({ ...PUBLIC, MATCH_QUEUES: './mine' })
    expect(queuePaths(services)).toEqual(['./mine', './mine', './mine'])
  })

  it('[ACC-662] trusts one proxy only behind Caddy, unless .env has another number', () => {
    const trusted = (...args: Parameters<typeof serverConfigs>) =>
      serverConfigs(...args).map(({ trustedProxies }) => trustedProxies)
    expect(trusted({})).toEqual([0, 0, 0])
    expect(trusted(PUBLIC, readPublicServices)).toEqual([1, 1, 1])
    expect(trusted({ ...PUBLIC, TRUST_PROXY: '2' }, readPublicServices)).toEqual([2, 2, 2])
  })

  it('[OPS-2] exposes only /game/ through Caddy', () => {
    expect(caddy.volumes).toContain('./deploy/Caddyfile:/etc/caddy/Caddyfile:ro')
    const routes = read('deploy/Caddyfile').match(/(handle|reverse_proxy|respond) [^{\n]*/g)
    expect(routes?.map((line) => line.trim())).toEqual([
      'handle /game/*',
      'respond @disguised 404',
      'reverse_proxy main:8080',
      'handle /eu/game/*',
      'respond @disguised 404',
      'reverse_proxy eu:8081',
      'handle /us/game/*',
      'respond @disguised 404',
      'reverse_proxy us:8082',
      'handle',
      'respond 404',
    ])
  })
})
