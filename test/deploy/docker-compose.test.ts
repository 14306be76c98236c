import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from '@jest/globals'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { parse } from 'yaml'
import { IMAGE_SETTINGS, settingsAsJvmFlags } from '../support/cassandra/settings.ts'
import {
  PLAYER_KEY,
  parseConfig,
  longestStopMs,
  unknownVariables,
  wrongVariables,
} from './server-environment.ts'

const ROOT = join(import.meta.dirname, '../..')
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8')

interface Service {
  readonly image: string
  readonly build?: string
  readonly pull_policy?: string
  readonly container_name?: string
  readonly command?: readonly string[]
  readonly restart: string
  readonly stop_grace_period: string
  readonly ports: readonly string[]
  readonly environment: Readonly<Record<string, string>>
  readonly volumes?: readonly string[]
  readonly profiles?: readonly string[]
  readonly healthcheck?: { readonly test: readonly string[] }
  readonly depends_on?: Readonly<Record<string, { readonly condition: string }>>
}

interface Compose {
  readonly services: Readonly<Record<'cassandra' | 'main' | 'eu' | 'us' | 'caddy', Service>>
  readonly volumes: Readonly<Record<string, unknown>>
}

/** The file as Compose reads it with these variables set: `${NAME:-default}` and `${NAME:+replacement}` within texts. */
function readCompose(variables: Readonly<Record<string, string>> = {}): Compose {
  const file = JSON.stringify(parse(read('docker-compose.yml'), { merge: true }))
  const substitute = (_: string, name: string, form: string, fallback: string) =>
    form === '+' ? (variables[name] ? fallback : '') : variables[name] || fallback
  return JSON.parse(file.replaceAll(/\$\{(\w+):([-+])([^}]*)\}/g, substitute))
}

const compose = readCompose()
const { cassandra, main, eu, us, caddy } = compose.services

describe('docker-compose.yml', () => {
  it('is valid by the Compose Specification', () => {
    const ajv = new Ajv2020({ strict: false, allErrors: true, validateFormats: false })
    const validate = ajv.compile(JSON.parse(read('test/deploy/schemas/compose-spec.schema.json')))
    validate(compose)
    expect(validate.errors).toBeNull()
    expect(validate({ services: { main: { ...main, port: '8080' } } })).toBe(false)
  })

  it('runs Cassandra, main and two regions; Caddy only if asked', () => {
    const usual = Object.entries(compose.services).filter(([, { profiles }]) => !profiles)
    expect(usual.map(([name]) => name)).toEqual(['cassandra', 'main', 'eu', 'us'])
    expect(caddy.profiles).toEqual(['public'])
  })

  it('runs Cassandra 5.0 as game-cassandra, reachable on this machine only, whatever BIND says', () => {
    expect(cassandra.image).toBe('cassandra:5.0')
    expect(cassandra.container_name).toBe('game-cassandra')
    const { ports } = readCompose({ BIND: '0.0.0.0' }).services.cassandra
    expect(ports).toEqual(['127.0.0.1:9042:9042', '127.0.0.1:7000-7001:7000-7001'])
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
    const guide = readFileSync(join(import.meta.dirname, '../../docs/running.md'), 'utf8')
    expect(guide.match(/-Dcassandra\.[\w.=]+/g)).toEqual(flags)
  })

  it('starts the servers when Cassandra answers, and the regions when main does', () => {
    const healthy = { condition: 'service_healthy' }
    expect(cassandra.healthcheck?.test[1]).toBe('cqlsh')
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
  ])('tells $name where main is, and main how to reach it', ({ service, publicUrl }) => {
    expect(parseConfig(service.environment)).toMatchObject({ mainServerUrl: 'http://main:8080', publicUrl })
  })

  it('builds one image, once, for all servers', () => {
    const servers = [main, eu, us]
    expect(new Set(servers.map(({ image }) => image))).toEqual(new Set(['gamemesh:local']))
    expect(servers.map(({ build, pull_policy }) => build ?? pull_policy)).toEqual(['.', 'never', 'never'])
  })

  it('sets only variables that the server knows, and all servers on one store', () => {
    for (const { environment } of [main, eu, us]) {
      expect(unknownVariables(environment)).toEqual([])
      expect(environment).toMatchObject({
        STORAGE: 'cassandra',
        CASSANDRA_HOSTS: 'cassandra:9042',
        CASSANDRA_KEYSPACE: 'game_backend',
      })
    }
  })

  it('brings everything back after a failure', () => {
    for (const service of Object.values(compose.services)) expect(service.restart).toBe('unless-stopped')
  })

  it('gives a server more time to stop than the server takes', () => {
    for (const service of [main, eu, us]) {
      const graceMs = Number(/^(\d+)s$/.exec(service.stop_grace_period)?.[1]) * 1000
      expect(graceMs).toBeGreaterThan(longestStopMs(service.environment))
    }
  })

  it('[OPS-2] opens the servers to the network only if BIND says so', () => {
    const { services } = readCompose({ BIND: '0.0.0.0' })
    expect([services.main, services.eu, services.us].flatMap(({ ports }) => ports)).toEqual([
      '0.0.0.0:8080:8080',
      '0.0.0.0:8081:8081',
      '0.0.0.0:8082:8082',
    ])
  })

  it('[OPS-2] with a DOMAIN, no server runs without a key for players, and main knows its name', () => {
    const open = readCompose({ DOMAIN: 'game.example' }).services
    for (const { environment } of [open.main, open.eu, open.us]) {
      expect(wrongVariables(environment)).toEqual(['PLAYER_KEY'])
    }
    const { services } = readCompose({ DOMAIN: 'game.example', PLAYER_KEY })
    expect(services.caddy.environment).toEqual({ DOMAIN: 'game.example' })
    expect(parseConfig(services.main.environment).allowedHosts).toEqual(['game.example'])
  })

  it('[OPS-2] Caddy does not start without a DOMAIN', () => {
    const [shell = '', flag = '', script = ''] = caddy.command ?? []
    // Compose turns $$ into $.
    const args = [flag, script.replaceAll('$$', '$').replace('exec caddy', 'echo caddy')]
    const run = ({ environment }: Service) =>
      spawnSync(shell, args, { env: { PATH: process.env['PATH'], ...environment }, encoding: 'utf8' })
    expect(run(caddy)).toMatchObject({ stdout: '', stderr: expect.stringContaining('DOMAIN: set it') })
    const withDomain = readCompose({ DOMAIN: 'game.example' }).services.caddy
    expect(run(withDomain)).toMatchObject({ status: 0, stdout: expect.stringContaining('caddy run') })
  })

  it('[OPS-2] Caddy lets only /game/ through', () => {
    expect(caddy.volumes).toContain('./deploy/Caddyfile:/etc/caddy/Caddyfile:ro')
    const caddyfile = read('deploy/Caddyfile')
    expect(caddyfile.match(/reverse_proxy .*/g)).toEqual(['reverse_proxy main:8080'])
    expect(caddyfile).toMatch(
      /handle \/game\/\* \{\s+reverse_proxy main:8080\s+\}\s+handle \{\s+respond 404\s+\}/,
    )
  })
})
