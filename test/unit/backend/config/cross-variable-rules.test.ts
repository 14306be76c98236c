import { describe, expect, it } from '@jest/globals'
import { playerKey } from '#src/backend/config/parsers.ts'
import { loaded, findProblems } from './support.ts'

const regional = { IS_MAIN: 'false', REGION: 'eu', MAIN_SERVER_URL: 'http://localhost:8080' }

describe('the server role', () => {
  it.each([
    [{}, 'main'],
    [{ IS_MAIN: 'true' }, 'main'],
    [{ IS_MAIN: 'True', MAIN_SERVER_URL: 'http://localhost:8080' }, 'main'],
    [{ REGION: 'eu', MAIN_SERVER_URL: 'http://localhost:8080' }, 'regional'],
    [regional, 'regional'],
  ])('[CFG-1] %j describes a %s server', (environment, role) => {
    expect(loaded(environment).config.role).toBe(role)
  })

  it('[CFG-1] a main server can have a custom region name', () => {
    expect(loaded({ REGION: 'centre' }).config).toMatchObject({ role: 'main', region: 'centre' })
  })

  it('[CFG-1] a regional server requires MAIN_SERVER_URL and REGION, and the error names each missing variable', () => {
    expect(findProblems({ IS_MAIN: 'false' })).toEqual({
      REGION: expect.stringContaining('required'),
      MAIN_SERVER_URL: expect.stringContaining('required when IS_MAIN=false'),
    })
  })

  it('[CFG-1] a regional server cannot be named main', () => {
    expect(findProblems({ ...regional, REGION: 'main' })).toEqual({
      REGION: expect.stringContaining('reserved for'),
    })
  })

  it('[CFG-1] an invalid IS_MAIN does not cause errors about REGION or MAIN_SERVER_URL', () => {
    expect(Object.keys(findProblems({ IS_MAIN: '1' }))).toEqual(['IS_MAIN'])
    expect(Object.keys(findProblems({ MAIN_SERVER_URL: 'nowhere' }))).toEqual(['MAIN_SERVER_URL'])
  })
})

describe('credentials and TLS', () => {
  it.each([
    [{ CASSANDRA_USERNAME: 'app' }, ['CASSANDRA_PASSWORD']],
    [{ CASSANDRA_PASSWORD: 'secret' }, ['CASSANDRA_USERNAME']],
    [{ CASSANDRA_USERNAME: 'app', CASSANDRA_PASSWORD: 'secret' }, []],
    [{ CASSANDRA_TLS: 'true', CASSANDRA_TLS_CERT_FILE: 'a.pem' }, ['CASSANDRA_TLS_KEY_FILE']],
    [{ CASSANDRA_TLS: 'true', CASSANDRA_TLS_KEY_FILE: 'a.pem' }, ['CASSANDRA_TLS_CERT_FILE']],
    [{ CASSANDRA_TLS_CA_FILE: 'ca.pem' }, ['CASSANDRA_TLS_CA_FILE']],
    [{ CASSANDRA_TLS: 'false', CASSANDRA_TLS_SERVER_NAME: 'db' }, ['CASSANDRA_TLS_SERVER_NAME']],
    [{ CASSANDRA_TLS: 'true' }, []],
  ])('[CFG-3] %j is rejected with errors for %j', (environment, variables) => {
    expect(Object.keys(findProblems(environment))).toEqual(variables)
  })
})

describe('PLAYER_KEY', () => {
  const address = 'https://login.example/keys'

  it.each([
    [{ AUTH: 'required' }, 'PLAYER_KEY'],
    [{ PLAYER_KEY: 'too-short-to-be-safe' }, 'PLAYER_KEY'],
    [{ PLAYER_KEY: 'http://login.example/keys', PLAYER_AUDIENCE: 'game' }, 'PLAYER_KEY'],
    [{ PLAYER_KEY: address }, 'PLAYER_AUDIENCE'],
  ])('[CFG-15] %j is rejected with an error for %s that does not reveal the key', (environment, variable) => {
    const problems = findProblems(environment)
    expect(Object.keys(problems)).toEqual([variable])
    expect(JSON.stringify(problems)).not.toMatch(/too-short|login\.example/)
  })

  it('[CFG-15] accepts one secret, two secrets, or a URL with an audience', () => {
    const secret = 'x'.repeat(32)
    for (const key of [secret, `${secret},${secret}`])
      expect(findProblems({ AUTH: 'required', PLAYER_KEY: key })).toEqual({})
    expect(findProblems({ PLAYER_KEY: address, PLAYER_AUDIENCE: 'game' })).toEqual({})
  })

  it.each([
    [{ PLAYER_ISSUER: 'https://login.example' }, 'PLAYER_KEY'],
    [{ PLAYER_KEY: 'x'.repeat(32), PLAYER_ISSUER: 'first\nsecond' }, 'PLAYER_ISSUER'],
    [{ PLAYER_KEY: 'x'.repeat(32), PLAYER_ISSUER: 'x'.repeat(513) }, 'PLAYER_ISSUER'],
  ])('[ACC-3] rejects an issuer that is invalid or has no key (%#)', (environment, variable) => {
    expect(Object.keys(findProblems(environment))).toEqual([variable])
  })

  it.each([
    [{ SCORE_WRITERS: 'servers' }, 'PLAYER_KEY'],
    [{ SCORE_WRITERS: 'server', PLAYER_KEY: 'x'.repeat(32) }, 'SCORE_WRITERS'],
  ])(
    '[PLAYER-6] rejects a SCORE_WRITERS that is invalid or cannot be enforced (%#)',
    (environment, variable) => {
      expect(Object.keys(findProblems(environment))).toEqual([variable])
    },
  )

  it.each([
    [{ GUESTS: 'true' }, 'PLAYER_KEY'],
    [{ GUESTS: 'true', PLAYER_KEY: address, PLAYER_AUDIENCE: 'game' }, 'GUESTS'],
    [{ TRUST_PROXY: 'true' }, 'TRUST_PROXY'],
  ])('[ACC-660] rejects guest settings that cannot work (%#)', (environment, variable) => {
    expect(Object.keys(findProblems(environment))).toEqual([variable])
  })

  // If a malformed URL were used as a secret, anyone who knew the URL could sign tokens.
  it.each([
    'htps://login.example/.well-known/jwks.json',
    'login.example/.well-known/jwks.json',
    'ftp://localhost/.well-known/jwks.json',
  ])('[CFG-15] does not treat the malformed URL %s as a secret', (key) => {
    expect(findProblems({ PLAYER_KEY: key, PLAYER_AUDIENCE: 'game' })).toEqual({
      PLAYER_KEY: 'the JWKS URL must start with https://',
    })
  })

  it('[CFG-15] does not treat a URL with surrounding spaces as a secret', () => {
    expect(playerKey(` ${address}\n`)).toEqual({ kind: 'address', address })
  })
})

describe('serial consistency', () => {
  const local = { CASSANDRA_SERIAL_CONSISTENCY: 'LOCAL_SERIAL' }
  const twoDataCenters = { CASSANDRA_REPLICATION: 'NetworkTopologyStrategy:eu=3,us=3' }

  it('[CAS-9] LOCAL_SERIAL requires an explicit opt-in with several data centers', () => {
    expect(findProblems({ ...local, ...twoDataCenters })).toEqual({
      CASSANDRA_SERIAL_CONSISTENCY: expect.stringContaining('CASSANDRA_SERIAL_SINGLE_DC=true'),
    })
    expect(findProblems({ ...local, ...twoDataCenters, CASSANDRA_SERIAL_SINGLE_DC: 'true' })).toEqual({})
    expect(findProblems({ ...local, CASSANDRA_REPLICATION: 'NetworkTopologyStrategy:eu=3' })).toEqual({})
    expect(findProblems(twoDataCenters)).toEqual({})
  })
})
