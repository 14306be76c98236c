import { describe, expect, it } from '@jest/globals'
import { readProject } from '../../support/project-files.ts'
import { environmentViolations, mustBePure, purityViolations } from './purity.ts'
import { readSource } from './source-text.ts'

const ENVIRONMENT_READER = 'src/platform/config/env.ts'
const sources = readProject('src/**/*.ts')

describe('code that runs in a simulation', () => {
  it('accesses time, randomness, IDs and the network only through ports', () => {
    expect(purityViolations(sources)).toEqual([])
  })

  it('makes up more than a third of the source files', () => {
    const pure = [...sources].filter(([path, text]) => mustBePure(path, text))
    expect(pure.length).toBeGreaterThan(sources.size / 3)
  })
})

describe('process.env', () => {
  it('is read in only one file', () => {
    expect(environmentViolations(sources, ENVIRONMENT_READER)).toEqual([])
  })

  it.each([`const { HOME } = process.env`, `import { env } from 'node:process'`])(
    'access is detected in the form %s',
    (text) => {
      expect(environmentViolations(new Map([['src/backend/x.ts', text]]), ENVIRONMENT_READER)).toHaveLength(1)
      expect(environmentViolations(new Map([[ENVIRONMENT_READER, text]]), ENVIRONMENT_READER)).toEqual([])
    },
  )
})

const findViolations = (text: string) => purityViolations(new Map([['src/backend/sessions/x.ts', text]]))

describe('the purity check', () => {
  it.each([
    'const now = Date.now()',
    'const now = globalThis.Date.now()',
    'const clock = Date.now',
    'const now = new Date()',
    'const now = new Date',
    'const now = new Date( )\n',
    'const text = Date()',
    'const t0 = performance.now()',
    'const t0 = performance.timeOrigin',
    'const x = Math.random()',
    'const { random } = Math; const id = crypto.randomUUID()',
    `import { randomUUID } from 'node:crypto'`,
    `import { createHash, randomBytes } from 'node:crypto'`,
    `import * as crypt from 'node:crypto'`,
    `const { webcrypto } = await import('node:crypto')`,
    'const id = v4()',
    'globalThis.crypto.subtle.digest(a, b)',
    'setTimeout(run, 5)',
    'const timer = globalThis.setTimeout(run, 5)',
    'const every = setInterval',
    'setImmediate(run)',
    'const signal = AbortSignal.timeout(5)',
    'queueMicrotask(run)',
    'process.nextTick(run)',
    'const t0 = process.hrtime.bigint()',
    'await fetch(url)',
    'await globalThis.fetch(url)',
    'const text = `at ${Date.now()}`',
    `import { setTimeout as sleep } from 'node:timers/promises'`,
    `import { performance as p } from 'node:perf_hooks'`,
    `import { request } from 'undici'`,
    `import { createServer } from 'node:http'`,
    `import type { Client } from 'cassandra-driver'`,
  ])('rejects: %s', (text) => {
    expect(findViolations(text)).not.toEqual([])
  })

  it.each([
    'const then = new Date(ms).toISOString()',
    'const parsed = Date.parse(text)',
    'await runtime.sleep(5)',
    'socket.setTimeout(5)',
    'const cached = store.fetch(key)',
    'type Moment = Date',
    'const name = text instanceof Date',
    '// Date.now() would jump',
    '/* setTimeout(run) */ const a = 1',
    `const message = 'use setTimeout(…) or fetch(…)'`,
    'const message = `Math.random() and ${name}`',
    'const pattern = /Date.now()/',
    'const half = total / 2 // Math.random() / 2',
    'const processed = processAll(list)',
    `import { createHash } from 'node:crypto'`,
    'const id = v4({ random: bytes })',
  ])('accepts: %s', (text) => {
    expect(findViolations(text)).toEqual([])
  })

  it.each([
    ['src/base/runtime-port.ts', true],
    ['src/backend/forwarding/heartbeat.ts', true],
    ['src/backend/forwarding/undici-region-client.ts', false],
    ['src/backend/api/start-game.ts', true],
    ['src/platform/http/middleware/auth.ts', true],
    ['src/backend/app.ts', false],
    ['src/platform/http/listen.ts', false],
    ['src/platform/http/static-files.ts', false],
    ['src/backend/storage/embedded/lmdb-session-store.ts', false],
    ['src/lab/simulator/world/scheduler.ts', true],
    ['src/platform/system-runtime.ts', false],
    ['src/platform/log.ts', false],
  ])('applies to %s: %s', (path, pure) => {
    expect(mustBePure(path, '')).toBe(pure)
  })

  it('covers every Cassandra store file that does not import the driver', () => {
    expect(mustBePure('src/backend/storage/cassandra/a.ts', `import type { Row } from './row.ts'`)).toBe(true)
    expect(
      mustBePure('src/backend/storage/cassandra/b.ts', `import type { Client } from 'cassandra-driver'`),
    ).toBe(false)
  })
})

describe('the source scanner', () => {
  it('keeps the expressions in template literals and drops their text', () => {
    const { code, strings } = readSource('const a = `x ${f({ b: `in ${c}` })} y` + d')
    expect(code.replaceAll(/\s/g, '')).toBe('consta="0"+(f({b:"1"+(c)+"2"}))+"3"+d')
    expect(strings).toEqual(['x ', 'in ', '', ' y'])
  })

  it('distinguishes division from a regular expression', () => {
    expect(readSource('const a = b / c / d').code).toBe('const a = b / c / d')
    expect(readSource('const a = (b) / c // d').code).toBe('const a = (b) / c ')
    expect(readSource(`const a = text.replace(/['"/]/g, x)`).code).toBe('const a = text.replace("0", x)')
    expect(readSource(`return /[/"]/u.test(b)`).code).toBe('return "0".test(b)')
  })

  it('preserves line numbers', () => {
    expect(readSource('a /* 1\n2\n3 */ b\nc').code.split('\n')).toHaveLength(4)
  })
})
