import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from '@jest/globals'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { parse } from 'yaml'
import { variables as serverVariables } from '../../../src/backend/config/variables.ts'
import { IMAGE_SETTINGS, settingsAsJvmFlags } from '../../support/cassandra/settings.ts'
import {
  PLAYER_KEY,
  parseConfig,
  longestStopMs,
  unknownVariables,
  wrongVariables,
} from './server-environment.ts'
import { itNeeding } from '../../support/needs.ts'

const ROOT = join(import.meta.dirname, '../../..')
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8')

interface Service {
  readonly image: string
  readonly build?: string
  readonly pull_policy?: string
  readonly container_name?: string
  readonly entrypoint?: readonly string[]
  readonly logging: { readonly options: Readonly<Record<string, string>> }
  readonly command?: readonly string[]
  readonly restart: string
  readonly mem_limit: string
  readonly networks?: readonly string[]
  readonly stop_grace_period: string
  readonly ports: readonly string[]
  readonly environment: Readonly<Record<string, string>>
  readonly volumes?: readonly string[]
  readonly profiles?: readonly string[]
  readonly depends_on?: Readonly<Record<string, { readonly condition: string }>>
}

interface Compose {
  readonly services: Readonly<Record<'cassandra' | 'main' | 'eu' | 'us' | 'caddy', Service>>
  readonly volumes: Readonly<Record<string, unknown>>
}

/** Resolves `${NAME:-default}` and variables without a value, as Compose does with these variables in `.env`. */
function readCompose(variables: Readonly<Record<string, string>> = {}): Compose {
  const file = JSON.stringify(parse(read('docker-compose.yml'), { merge: true }))
  const substitute = (_: string, name: string, fallback: string) => variables[name] || fallback
  return JSON.parse(file.replaceAll(/\$\{(\w+):-([^}]*)\}/g, substitute), (name, value) =>
    value === null ? (variables[name] ?? (name.endsWith('-data') ? null : undefined)) : value,
  )
}

/** Runs the service's entrypoint, and returns the variables that it would start the server with. */
function serverEnvironment({ entrypoint = [], environment, volumes = [] }: Service): Record<string, string> {
  const [shell = '', flag = '', script = ''] = entrypoint
  // Paths in the image and in the mount are replaced with their sources on this machine.
  const [source = '', target = ''] = volumes[0]?.split(':') ?? []
  const printEnvironment = script
    .replaceAll('$$', '$')
    .replace('exec gamemesh', 'exec env')
    .replace('/app/', `'${ROOT}'/`)
    .replace(target, source)
  const env = { PATH: process.env['PATH'], ...environment }
  const { stdout } = spawnSync(shell, [flag, printEnvironment], { env, encoding: 'utf8' })
  return Object.fromEntries([...stdout.matchAll(/^(\w+)=(.*)$/gm)].map(([, name, value]) => [name, value]))
}

function playerUrls(variables: Readonly<Record<string, string>>): (string | undefined)[] {
  const { services } = readCompose(variables)
  return [services.main, services.eu, services.us].map((one) => parseConfig(serverEnvironment(one)).playerUrl)
}

/** These describe one server or its connection to the store, so they must never come from `.env`. */
const CONTAINER_SPECIFIC =
  /^(HOST|PORT|REGION|IS_MAIN|INSTANCE_ID|MESH_ADDRESS|STORAGE|\w+_DIR|\w+_URL|REGION_LOCATION|CASSANDRA_(HOSTS|USERNAME|PASSWORD|LOCAL_DC|REPLICATION|TLS\w*))$/

const itWithShell = itNeeding('a POSIX shell')

const compose = readCompose()
const { cassandra, main, eu, us, caddy } = compose.services

describe('docker-compose.yml', () => {
  it('conforms to the Compose Specification', () => {
    const ajv = new Ajv2020({ strict: false, allErrors: true, validateFormats: false })
    const validate = ajv.compile(JSON.parse(read('test/repository/deploy/schemas/compose-spec.schema.json')))
    validate(compose)
    expect(validate.errors).toBeNull()
    expect(validate({ services: { main: { ...main, port: '8080' } } })).toBe(false)
  })

  it('[OPS-9] uses only features that Compose 1.29 supports', () => {
    expect(Object.keys(compose).filter((key) => !key.startsWith('x-'))).toEqual([
      'services',
      'networks',
      'volumes',
    ])
    // `readCompose` has resolved the only form of interpolation that this file may use.
    expect(JSON.stringify(compose).replaceAll('$$', '')).not.toContain('$')
  })

  it('runs Cassandra, main and two regions, and runs Caddy only on request', () => {
    const usual = Object.entries(compose.services).filter(([, { profiles }]) => !profiles)
    expect(usual.map(([name]) => name)).toEqual(['cassandra', 'main', 'eu', 'us'])
    expect(caddy.profiles).toEqual(['public'])
  })

  it('runs Cassandra 5.0 as game-cassandra, reachable only from the host regardless of BIND', () => {
    expect(cassandra.image).toBe('cassandra:5.0')
    expect(cassandra.container_name).toBe('game-cassandra')
    const { ports } = readCompose({ BIND: '0.0.0.0' }).services.cassandra
    expect(ports).toEqual(['127.0.0.1:9042:9042', '127.0.0.1:7000-7001:7000-7001'])
  })

  it('[OPS-2] puts the servers on a network with Cassandra, but not Caddy', () => {
    const networksOf = ({ networks = ['default'] }: Service) => new Set(networks)
    const neighbors = (service: Service) =>
      Object.entries(compose.services)
        .filter(([, other]) => other !== service && !networksOf(other).isDisjointFrom(networksOf(service)))
        .map(([name]) => name)
    expect(neighbors(cassandra)).toEqual(['main', 'eu', 'us'])
    expect(neighbors(caddy)).toEqual(['main', 'eu', 'us'])
  })

  it.each(['README.md', 'README.ru.md', 'docs/operate/compose.md'])(
    '[OPS-2] matches the `docker run` command in %s, which also publishes Cassandra only on localhost',
    (page) => {
      expect(/docker run .*? -p (\S+)/.exec(read(page))?.[1]).toBe(cassandra.ports[0])
    },
  )

  it("[OPS-20] limits every container's memory, with room for the measured load and for Cassandra's heap", () => {
    const mebibytes = (size = '') => Number(/^(\d+)g$/i.exec(size)?.[1]) * 1024
    const measured = [...read('docs/understand/benchmarks.md').matchAll(/\| (\d+) MiB \|/g)].map(([, size]) =>
      Number(size),
    )
    expect(measured).not.toEqual([])
    for (const { mem_limit } of [main, eu, us])
      expect(mebibytes(mem_limit)).toBeGreaterThan(1.5 * Math.max(...measured))
    expect(mebibytes(cassandra.mem_limit)).toBe(3 * mebibytes(cassandra.environment['MAX_HEAP_SIZE']))
    expect(mebibytes(caddy.mem_limit)).toBeGreaterThan(0)
  })

  it('caps the heap and keeps the data in a named volume', () => {
    expect(cassandra.environment).toMatchObject({ MAX_HEAP_SIZE: '1G', HEAP_NEWSIZE: '256M' })
    expect(cassandra.volumes).toEqual(['cassandra-data:/var/lib/cassandra'])
    expect(compose.volumes).toHaveProperty('cassandra-data')
  })

  it('[OPS-8] runs Cassandra with group commit and Paxos v2, like the tests and the documented command', () => {
    const flags = settingsAsJvmFlags(IMAGE_SETTINGS)
    expect(flags).toContain('-Dcassandra.settings.commitlog_sync=group')
    expect(cassandra.environment['JVM_EXTRA_OPTS']?.split(/\s+/)).toEqual(flags)
    const guide = readFileSync(join(import.meta.dirname, '../../../docs/operate/compose.md'), 'utf8')
    expect(guide.match(/-Dcassandra\.[\w.=]+/g)).toEqual(flags)
  })

  it('starts the servers once Cassandra is healthy, and the regions once main is healthy', () => {
    const healthy = { condition: 'service_healthy' }
    expect(main.depends_on).toEqual({ cassandra: healthy })
    expect(eu.depends_on).toEqual({ cassandra: healthy, main: healthy })
    expect(us.depends_on).toEqual(eu.depends_on)
  })

  it.each([
    { name: 'main', service: main, port: 8080, role: 'main' },
    { name: 'eu', service: eu, port: 8081, role: 'regional' },
    { name: 'us', service: us, port: 8082, role: 'regional' },
  ])('serves $name on $port', ({ name, service, port, role }) => {
    expect(service.ports).toEqual([`127.0.0.1:${port}:${port}`])
    expect(parseConfig(service.environment)).toMatchObject({ region: name, host: '0.0.0.0', port, role })
  })

  it.each([
    { name: 'eu', service: eu, publicUrl: 'http://eu:8081' },
    { name: 'us', service: us, publicUrl: 'http://us:8082' },
  ])("configures $name and main with each other's addresses", ({ service, publicUrl }) => {
    expect(parseConfig(service.environment)).toMatchObject({ mainServerUrl: 'http://main:8080', publicUrl })
  })

  it('builds one shared image for all servers', () => {
    const servers = [main, eu, us]
    expect(new Set(servers.map(({ image }) => image))).toEqual(new Set(['gamemesh:local']))
    expect(servers.map(({ build, pull_policy }) => build ?? pull_policy)).toEqual(['.', 'never', 'never'])
  })

  it('sets only known variables, and points all servers to the same store', () => {
    for (const { environment } of [main, eu, us]) {
      expect(unknownVariables(environment)).toEqual(['GAMEMESH_COMMAND', 'DOMAIN_URL'])
      expect(environment).toMatchObject({
        STORAGE: 'cassandra',
        CASSANDRA_HOSTS: 'cassandra:9042',
        CASSANDRA_KEYSPACE: 'game_backend',
      })
    }
  })

  it('[OPS-9] passes every variable from .env to the servers, except the container-specific ones', () => {
    const tracing = read('docs/operate/monitoring.md').match(/OTEL_\w+/g) ?? []
    const names = [...new Set([...Object.keys(serverVariables), ...tracing])]
    const { services } = readCompose(Object.fromEntries(names.map((name) => [name, 'from .env'])))
    const passedTo = ({ environment }: Service) => names.filter((name) => environment[name] === 'from .env')
    // MATCH_QUEUES is passed as a mount.
    const expected = names.filter((name) => !CONTAINER_SPECIFIC.test(name) && name !== 'MATCH_QUEUES')
    expect(passedTo(services.eu)).toEqual(expected)
    expect(passedTo(services.us)).toEqual(expected)
    expect(passedTo(services.main)).toEqual(expected.filter((name) => name !== 'REGION_CAPACITY'))
  })

  itWithShell(
    "[MATCH-21] configures every server with the image's duel queue, or with the host file named in MATCH_QUEUES",
    () => {
      const { services } = readCompose({ MATCH_QUEUES: './mine.json' })
      for (const name of ['main', 'eu', 'us'] as const) {
        expect(parseConfig(serverEnvironment(compose.services[name])).getSecrets().queues?.has('duel')).toBe(
          true,
        )
        expect(serverEnvironment(services[name])['MATCH_QUEUES']).toBe('./mine.json')
      }
      expect(read('Dockerfile')).toContain('COPY examples/queues.json ./examples/')
      expect(read('Dockerfile')).toContain('COPY examples/cards/rules.js ./examples/cards/')
    },
  )

  itWithShell('[MATCH-21] gives public servers only the queues in MATCH_QUEUES', () => {
    const variables = { DOMAIN: 'game.example', PLAYER_KEY }
    const { services: withoutFile } = readCompose(variables)
    const { services: withFile } = readCompose({ ...variables, MATCH_QUEUES: './mine.json' })
    for (const name of ['main', 'eu', 'us'] as const) {
      expect(parseConfig(serverEnvironment(withoutFile[name])).getSecrets().queues).toBeUndefined()
      expect(serverEnvironment(withFile[name])['MATCH_QUEUES']).toBe('./mine.json')
    }
  })

  itWithShell('[OPS-9] advertises URLs that players can reach', () => {
    expect(playerUrls({})).toEqual([8080, 8081, 8082].map((port) => `http://localhost:${port}`))
    expect(playerUrls({ BIND: '10.0.0.4' })).toEqual(
      [8080, 8081, 8082].map((port) => `http://10.0.0.4:${port}`),
    )
    for (const BIND of ['0.0.0.0', '[::]'])
      expect(playerUrls({ BIND })).toEqual([undefined, undefined, undefined])
  })

  itWithShell('[OPS-2] advertises only URLs under DOMAIN when DOMAIN is set', () => {
    for (const BIND of ['', '0.0.0.0'])
      expect(playerUrls({ DOMAIN: 'game.example', PLAYER_KEY, BIND })).toEqual([
        'https://game.example',
        'https://game.example/eu',
        'https://game.example/us',
      ])
  })

  it('restarts every service, rotates its log, and never mounts the Docker socket', () => {
    for (const { restart, logging, volumes = [] } of Object.values(compose.services)) {
      expect(restart).toBe('unless-stopped')
      expect(logging.options).toHaveProperty('max-size')
      expect(volumes.join()).not.toContain('docker.sock')
    }
  })

  it("sets a stop timeout longer than the server's shutdown grace period", () => {
    for (const service of [main, eu, us]) {
      const graceMs = Number(/^(\d+)s$/.exec(service.stop_grace_period)?.[1]) * 1000
      expect(graceMs).toBeGreaterThan(longestStopMs(service.environment))
    }
  })

  it('[OPS-2] exposes the servers to the network only if BIND is set', () => {
    const { services } = readCompose({ BIND: '0.0.0.0' })
    expect([services.main, services.eu, services.us].flatMap(({ ports }) => ports)).toEqual([
      '0.0.0.0:8080:8080',
      '0.0.0.0:8081:8081',
      '0.0.0.0:8082:8082',
    ])
  })

  itWithShell(
    '[OPS-2] requires a player key on every server when DOMAIN is set, and passes the domain to main',
    () => {
      const open = readCompose({ DOMAIN: 'game.example' }).services
      for (const service of [open.main, open.eu, open.us]) {
        expect(wrongVariables(serverEnvironment(service))).toEqual(['PLAYER_KEY'])
      }
      const { services } = readCompose({ DOMAIN: 'game.example', PLAYER_KEY })
      expect(services.caddy.environment).toEqual({ DOMAIN: 'game.example' })
      expect(parseConfig(serverEnvironment(services.main)).allowedHosts).toEqual(['game.example'])
    },
  )

  itWithShell('[ACC-662] trusts one proxy only behind Caddy, unless .env has another number', () => {
    const trusted = (variables: Record<string, string>) =>
      parseConfig(serverEnvironment(readCompose(variables).services.eu)).trustedProxies
    const behindCaddy = { DOMAIN: 'game.example', PLAYER_KEY, GUESTS: 'true' }
    expect([{}, behindCaddy, { ...behindCaddy, TRUST_PROXY: '2' }].map(trusted)).toEqual([0, 1, 2])
  })

  itWithShell('[OPS-2] does not start Caddy without a DOMAIN', () => {
    const [shell = '', flag = '', script = ''] = caddy.command ?? []
    // Compose turns $$ into $.
    const args = [flag, script.replaceAll('$$', '$').replace('exec caddy', 'echo caddy')]
    const run = ({ environment }: Service) =>
      spawnSync(shell, args, { env: { PATH: process.env['PATH'], ...environment }, encoding: 'utf8' })
    expect(run(caddy)).toMatchObject({
      stdout: '',
      stderr: expect.stringContaining('set DOMAIN and PLAYER_KEY'),
    })
    const withDomain = readCompose({ DOMAIN: 'game.example' }).services.caddy
    expect(run(withDomain)).toMatchObject({ status: 0, stdout: expect.stringContaining('caddy run') })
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
