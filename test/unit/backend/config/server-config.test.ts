import { inspect } from 'node:util'
import { describe, expect, it } from '@jest/globals'
import { ConfigError, loadConfig, tryLoadConfig } from '#src/backend/config/server-config.ts'
import { loadCassandra, loaded, findProblems } from './support.ts'

describe('server configuration', () => {
  it('[CFG-1] defaults to a main server on Cassandra with the documented values', () => {
    expect(loaded({})).toEqual({
      secrets: {},
      config: {
        role: 'main',
        region: 'main',
        instance: 'default',
        host: '0.0.0.0',
        port: 8080,
        allowedHosts: [],
        registerIntervalMs: 30_000,
        requestTimeoutMs: 5_000,
        shutdownTimeoutMs: 10_000,
        storageWaitMs: 15_000,
        storage: {
          kind: 'cassandra',
          contactPoints: ['localhost:9042'],
          keyspace: 'game_backend',
          consistency: 'QUORUM',
          regionTable: false,
          serialConsistency: 'SERIAL',
          serialSingleDc: false,
          timeoutMs: 5_000,
          replication: { class: 'SimpleStrategy', replication_factor: 1 },
        },
        sessionSettings: { policy: 'resume', ttlMs: 0 },
        allowsGuests: false,
        trustedProxies: 0,
        scoreWriters: 'players',
        retentionMs: 0,
        placementPolicy: 'first',
        mainAcceptsSessions: true,
        failoverAfterMs: 300_000,
        relocationsPerSecond: 100,
        maxWebSockets: 16_000,
        logLevel: 'info',
      },
    })
  })

  it('[CFG-1] reads every variable', () => {
    const { config, secrets } = loaded({
      HOST: '127.0.0.1',
      PORT: '8081',
      ALLOWED_HOSTS: 'eu.example, game.default.svc',
      REGION: 'eu',
      IS_MAIN: 'FALSE',
      MAIN_SERVER_URL: 'http://main.example:8080/',
      PUBLIC_URL: 'https://eu-1.example:8443/game/',
      INSTANCE_ID: 'eu-2',
      REGION_CAPACITY: '500',
      REGION_LOCATION: '50.1, 8.7',
      REGISTER_INTERVAL_SECONDS: '0.5',
      REQUEST_TIMEOUT_SECONDS: '3',
      SHUTDOWN_TIMEOUT_SECONDS: '20',
      STORAGE_WAIT_SECONDS: '90',
      ACTIVE_SESSION_POLICY: 'Replace',
      SESSION_TTL_SECONDS: '90.5',
      SESSION_RETENTION_DAYS: '0.5',
      PLACEMENT_POLICY: 'Round-Robin',
      MAIN_ACCEPTS_SESSIONS: 'false',
      MESH_ADDRESS: 'eu-1.example:7946',
      TRUST_PROXY: '2',
      FAILOVER_AFTER_SECONDS: '60',
      RELOCATIONS_PER_SECOND: '50',
      MAX_WEBSOCKETS: '30000',
      LOG_LEVEL: 'WARN',
      CASSANDRA_HOSTS: 'a, b:9043,[::1]',
      CASSANDRA_KEYSPACE: 'Games',
      CASSANDRA_USERNAME: 'app',
      CASSANDRA_PASSWORD: ' with space ',
      CASSANDRA_CONSISTENCY: 'local_quorum',
      CASSANDRA_TIMEOUT_SECONDS: '1',
      CASSANDRA_LOCAL_DC: 'eu',
      CASSANDRA_REGION_TABLE: 'true',
      CASSANDRA_REPLICATION: 'NetworkTopologyStrategy:eu=3,us=2',
      CASSANDRA_SERIAL_CONSISTENCY: 'local_serial',
      CASSANDRA_SERIAL_SINGLE_DC: 'true',
      CASSANDRA_TLS: 'true',
      CASSANDRA_TLS_CA_FILE: '/tls/ca.pem',
      CASSANDRA_TLS_CERT_FILE: '/tls/cert.pem',
      CASSANDRA_TLS_KEY_FILE: '/tls/key.pem',
      CASSANDRA_TLS_SERVER_NAME: 'db.example',
    })
    expect(secrets).toEqual({ cassandraPassword: ' with space ' })
    expect(config).toEqual({
      role: 'regional',
      region: 'eu',
      instance: 'eu-2',
      host: '127.0.0.1',
      port: 8081,
      allowedHosts: ['eu.example', 'game.default.svc', 'eu-1.example'],
      publicUrl: 'https://eu-1.example:8443/game',
      mainServerUrl: 'http://main.example:8080',
      capacity: 500,
      location: { latitude: 50.1, longitude: 8.7 },
      registerIntervalMs: 500,
      requestTimeoutMs: 3_000,
      shutdownTimeoutMs: 20_000,
      storageWaitMs: 90_000,
      storage: {
        kind: 'cassandra',
        contactPoints: ['a:9042', 'b:9043', '[::1]:9042'],
        keyspace: 'games',
        username: 'app',
        consistency: 'LOCAL_QUORUM',
        regionTable: true,
        serialConsistency: 'LOCAL_SERIAL',
        serialSingleDc: true,
        timeoutMs: 1_000,
        localDataCenter: 'eu',
        replication: { class: 'NetworkTopologyStrategy', eu: 3, us: 2 },
        tls: {
          caFile: '/tls/ca.pem',
          certFile: '/tls/cert.pem',
          keyFile: '/tls/key.pem',
          serverName: 'db.example',
        },
      },
      sessionSettings: { policy: 'replace', ttlMs: 90_500 },
      allowsGuests: false,
      trustedProxies: 2,
      scoreWriters: 'players',
      retentionMs: 43_200_000,
      placementPolicy: 'round-robin',
      mainAcceptsSessions: false,
      meshAddress: 'eu-1.example:7946',
      failoverAfterMs: 60_000,
      relocationsPerSecond: 50,
      maxWebSockets: 30_000,
      logLevel: 'warn',
    })
  })

  it('[CFG-1] treats a blank value as unset, and trims whitespace', () => {
    expect(loaded({ PORT: '', REGION: '  ', CASSANDRA_HOSTS: '' })).toEqual(loaded({}))
    expect(loaded({ PORT: ' 9000 ' }).config.port).toBe(9000)
  })

  it('[CFG-3] reports all invalid values together, including conflicts between variables', () => {
    const problems = findProblems({
      PORT: 'abc',
      IS_MAIN: 'false',
      REGISTER_INTERVAL_SECONDS: '0',
      LOG_LEVEL: 'loud',
      STORAGE: 'disk',
      CASSANDRA_USERNAME: 'app',
    })
    expect(Object.keys(problems)).toEqual([
      'PORT',
      'REGION',
      'LOG_LEVEL',
      'STORAGE',
      'MAIN_SERVER_URL',
      'REGISTER_INTERVAL_SECONDS',
      'CASSANDRA_PASSWORD',
    ])
    expect(problems['PORT']).toBe('"abc" is not a whole number from 0 to 65535')
  })

  it('[CFG-3] loadConfig throws one error that lists every problem', () => {
    const load = () => loadConfig({ PORT: 'abc', AUTH: 'required', CASSANDRA_TLS: 'maybe' })
    expect(load).toThrow(ConfigError)
    expect(load).toThrow(
      /^Invalid environment variables:\n  PORT: .+\n  PLAYER_KEY: .+\n  CASSANDRA_TLS: .+$/,
    )
  })

  it('[CFG-3] reports each variable only once, preferring an error in its own value', () => {
    const result = tryLoadConfig({ IS_MAIN: 'false', REGION: 'EU', MAIN_SERVER_URL: 'main:8080' })
    expect(result.ok ? [] : result.problems.map(({ source }) => source)).toEqual([
      'REGION',
      'MAIN_SERVER_URL',
    ])
  })

  it('[CFG-4] stores the password separately from the printable configuration, and never includes a secret in a message', () => {
    const tracing = {
      OTEL_EXPORTER_OTLP_ENDPOINT: 'http://collector',
      OTEL_EXPORTER_OTLP_HEADERS: 'key=hush-hush',
    }
    const config = loadConfig({
      CASSANDRA_USERNAME: 'app',
      CASSANDRA_PASSWORD: 'hush-hush',
      PLAYER_KEY: 'hush-hush'.repeat(4),
      ...tracing,
    })
    expect(JSON.stringify(config)).not.toContain('hush-hush')
    expect(inspect(config, { depth: null, showHidden: true })).not.toContain('hush-hush')
    expect({ ...config, port: 0 }.getSecrets()).toMatchObject({ cassandraPassword: 'hush-hush', tracing })
    const messages = JSON.stringify([
      findProblems({ CASSANDRA_PASSWORD: 'hush-hush' }),
      findProblems({ PLAYER_KEY: 'hush-hush', MATCH_WEBHOOK_SECRET: 'hush-hush' }),
      findProblems({ CASSANDRA_HOSTS: 'app:hush-hush@db' }),
      findProblems({ MAIN_SERVER_URL: 'http://app:hush-hush@main' }),
      findProblems({ PUBLIC_URL: 'ftp://app:hush-hush@main' }),
    ])
    expect(messages).toContain('CASSANDRA_HOSTS')
    expect(messages).not.toContain('hush-hush')
  })

  it('[CFG-1] derives the request timeout from the query timeout by default', () => {
    expect(loaded({ CASSANDRA_TIMEOUT_SECONDS: '1' }).config.requestTimeoutMs).toBe(1000)
    expect(
      loaded({ CASSANDRA_TIMEOUT_SECONDS: '1', REQUEST_TIMEOUT_SECONDS: '4' }).config.requestTimeoutMs,
    ).toBe(4000)
  })

  it('[CFG-1] uses Cassandra by default, and the files in DATA_DIR when STORAGE=embedded', () => {
    expect(loadCassandra({ DATA_DIR: '/srv/data' }).kind).toBe('cassandra')
    expect(loaded({ STORAGE: 'embedded' }).config.storage).toEqual({ kind: 'embedded', dataDir: './data' })
    expect(loaded({ STORAGE: 'Embedded', DATA_DIR: '/srv/data' }).config.storage).toEqual({
      kind: 'embedded',
      dataDir: '/srv/data',
    })
  })
  it('[HTTP-42] allows requests for the hosts in PUBLIC_URL and PLAYER_URL', () => {
    const { config } = loaded({
      PUBLIC_URL: 'http://eu.default.svc:8081',
      PLAYER_URL: 'https://eu.game.example',
    })
    expect(config.allowedHosts).toEqual(['eu.default.svc', 'eu.game.example'])
  })
})
