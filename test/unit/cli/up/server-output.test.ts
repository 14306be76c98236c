import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { mkdtempSync, readFileSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { LineSplitter, LogFile, readableLine } from '#src/cli/up/server-output.ts'

describe('the terminal view of a log', () => {
  it('[CLI-4] shows warnings and errors with their fields', () => {
    const line = JSON.stringify({
      level: 'warn',
      time: 't',
      region: 'eu',
      pid: 7,
      message: 'main is away',
      attempt: 2,
      url: 'x',
    })
    expect(readableLine(line)).toEqual({ level: 'warn', text: 'main is away  attempt=2  url=x' })
    expect(readableLine('{"level":"error","message":"broken"}')).toEqual({ level: 'error', text: 'broken' })
  })

  it('[CLI-4] hides routine entries and empty lines', () => {
    expect(readableLine('{"level":"info","message":"serving"}')).toBeUndefined()
    expect(readableLine('{"level":"debug","message":"x"}')).toBeUndefined()
    expect(
      readableLine('{"level":"warn","message":"failed to forward a session start","request_id":"1"}'),
    ).toBeUndefined()
    expect(readableLine('')).toBeUndefined()
  })

  it('[CLI-4] shows non-JSON output unchanged', () => {
    expect(readableLine('RangeError: out of memory')).toEqual({
      level: 'error',
      text: 'RangeError: out of memory',
    })
    expect(readableLine('{ not JSON')).toEqual({ level: 'error', text: '{ not JSON' })
  })
})

describe('the line splitter', () => {
  it('[CLI-4] reassembles lines across any chunk boundary', () => {
    const bytes = Buffer.from('первая\nвторая\n\nthird')
    for (let size = 1; size <= bytes.length; size++) {
      const lines: string[] = []
      const splitter = new LineSplitter((line) => lines.push(line))
      for (let at = 0; at < bytes.length; at += size) splitter.push(bytes.subarray(at, at + size))
      splitter.end()
      expect(lines).toEqual(['первая', 'вторая', '', 'third'])
    }
  })

  it('[CLI-4] splits an overlong line into chunks to limit memory use', () => {
    const lengths: number[] = []
    const splitter = new LineSplitter((line) => lengths.push(line.length))
    for (let chunk = 0; chunk < 10; chunk++) splitter.push(Buffer.alloc(2_500_000, 'x'))
    expect(lengths).toHaveLength(5)
    expect(Math.max(...lengths)).toBe(5_000_000)
  })
})

describe('a log file', () => {
  let folder: string
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'gamemesh-log-'))
  })
  afterAll(() => rmSync(folder, { recursive: true }))

  it('[CLI-4] rotates when it is full, and keeps only one backup', () => {
    const path = join(folder, 'eu.log')
    const log = new LogFile(path, 20)
    for (let line = 0; line < 9; line++) log.write(`line ${line} ----\n`)
    log.close()
    expect(readdirSync(folder)).toEqual(['eu.log', 'eu.log.1'])
    expect(readFileSync(`${path}.1`, 'utf8') + readFileSync(path, 'utf8')).toBe(
      'line 6 ----\nline 7 ----\nline 8 ----\n',
    )
  })
  it('[CLI-4] is recreated after it is deleted', () => {
    const path = join(folder, 'us.log')
    const log = new LogFile(path, 20)
    log.write('line 0 ----\n')
    rmSync(path)
    for (let line = 1; line < 4; line++) log.write(`line ${line} ----\n`)
    log.close()
    expect(readFileSync(path, 'utf8')).toContain('line 3')
  })
})
