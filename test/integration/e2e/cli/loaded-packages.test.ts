import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { describe, expect, it } from '@jest/globals'

const SRC = join(import.meta.dirname, '../../../../src')
const CLI = join(SRC, 'cli/main.ts')

/** Express is CommonJS, so it appears in this cache however it was imported. */
const REPORT_ON_EXIT = `
  import { createRequire } from 'node:module'
  const { cache } = createRequire(process.execPath)
  process.on('exit', () => {
    const isLoaded = Object.keys(cache).some((path) => /node_modules.express.index/.test(path))
    console.error('express loaded: ' + isLoaded)
  })`

function runAndReport(...args: string[]): string {
  const preload = `data:text/javascript,${encodeURIComponent(REPORT_ON_EXIT)}`
  return spawnSync(process.execPath, ['--import', preload, ...args], { encoding: 'utf8' }).stderr
}

describe('Express', () => {
  it("is loaded by a server's app", () => {
    expect(runAndReport(join(SRC, 'mesh-node/app.ts'))).toBe('express loaded: true\n')
  })

  it('is not loaded by the mesh library or by --help', () => {
    expect(runAndReport(join(SRC, 'mesh/sdk/index.ts'))).toBe('express loaded: false\n')
    expect(runAndReport(CLI, '--help')).toBe('express loaded: false\n')
  })

  it('is not loaded by a command that calls a node', () => {
    expect(runAndReport(CLI, 'members', '--addr=127.0.0.1:1')).toMatch(
      /127\.0\.0\.1:1: .*\nexpress loaded: false\n$/,
    )
  })
})
