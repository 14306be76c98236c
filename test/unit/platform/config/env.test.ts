import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { readEnvironment } from '#src/platform/config/env.ts'
import { findUnreadableFiles } from '#src/backend/config/cross-variable-rules.ts'

let folder: string

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-env-'))
})

afterAll(() => rmSync(folder, { recursive: true }))

describe('.env', () => {
  it('[CFG-13] supplies only the variables that the environment does not set', () => {
    writeFileSync(join(folder, '.env'), '\uFEFFPORT=9000\n# a note\nREGION="eu" # another\nexport HOST=::1\n')
    expect(readEnvironment(folder, { PORT: '9001', LOG_LEVEL: 'warn' })).toEqual({
      environment: { PORT: '9001', REGION: 'eu', HOST: '::1', LOG_LEVEL: 'warn' },
      invalidLines: [],
    })
  })

  it('[CFG-13] is optional', () => {
    expect(readEnvironment(join(folder, 'nowhere'), { PORT: '9001' })).toEqual({
      environment: { PORT: '9001' },
      invalidLines: [],
    })
  })

  it.each<[string, readonly number[]]>([
    ['this is not an assignment', [1]],
    ['PORT=1\nthis is not an assignment\nREGION=eu', [2]],
    ['\n# note\r\nPORT: 80\r\n\r\n=x\r\nA B=1\r\n', [3, 5, 6]],
    ['A="one\ntwo\n\nfour"\njunk\u2028junk\n', [5]],
    ['export', [1]],
  ])('[CFG-13] reports the invalid lines in %j: %j', (content, lines) => {
    writeFileSync(join(folder, '.env'), content)
    expect(readEnvironment(folder, {}).invalidLines).toEqual(lines)
  })

  it.each([
    '',
    '\n \t\r\n',
    '  # a note = "none\nA=1 # another',
    'export A=1\nexport\tB = 2\n  C=\n',
    'A="one\ntwo # three\n"\nB=\'a\nb\' # note\nC=`a\n"b"\n`',
    `A="it's"\nB="without end\nC='neither`,
    'a.b-c=1\r\nD="x\r\ny"\r\n',
  ])('[CFG-13] parses every line of %j', (content) => {
    writeFileSync(join(folder, '.env'), content)
    expect(readEnvironment(folder, {}).invalidLines).toEqual([])
  })

  it('[CFG-13] is named in the error if it cannot be read', () => {
    const broken = join(folder, 'broken')
    mkdirSync(join(broken, '.env'), { recursive: true })
    expect(() => readEnvironment(broken, {})).toThrow(/\.env cannot be read: /)
    expect(() => readEnvironment(broken, {})).toThrow(join(broken, '.env'))
  })
})

describe('TLS files', () => {
  it('[CFG-3] are reported with their variable name if they are missing or are not regular files', () => {
    const readable = join(folder, 'ca.pem')
    writeFileSync(readable, 'x')
    chmodSync(readable, 0o600)
    const problems = findUnreadableFiles({
      CASSANDRA_TLS_CA_FILE: readable,
      CASSANDRA_TLS_CERT_FILE: join(folder, 'missing.pem'),
      CASSANDRA_TLS_KEY_FILE: folder,
    })
    expect(problems).toEqual([
      { source: 'CASSANDRA_TLS_CERT_FILE', message: expect.stringContaining('missing.pem') },
      { source: 'CASSANDRA_TLS_KEY_FILE', message: expect.stringContaining('not a file') },
    ])
  })
})
