import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { runGamemesh } from '#support/e2e/gamemesh-process.ts'
import { callCli } from '#support/cli.ts'
import { InProcessCluster } from '#support/cluster.ts'

const run = promisify(execFile)

let folder: string

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-settings-'))
})

afterAll(() => rmSync(folder, { recursive: true }))

function settings(args: readonly string[], environment: Record<string, string>) {
  return callCli(['settings', ...args], { folder, environment: { STORAGE: 'embedded', ...environment } })
}

/** Rejects if a server cannot start with these variables. */
async function startAndStop(environment: Record<string, string>): Promise<void> {
  await using cluster = new InProcessCluster(environment)
  await cluster.addServer()
}

describe('gamemesh settings', () => {
  it("[CAS-4] shows the stored settings and the environment's settings, and applies the environment's settings", async () => {
    const wanted = { ACTIVE_SESSION_POLICY: 'replace', SESSION_TTL_SECONDS: '90' }
    const output = await settings([], wanted)
    expect([output.status, output.stderr]).toEqual([0, ''])
    expect(output.stdout).toContain('stored settings: ACTIVE_SESSION_POLICY=resume SESSION_TTL_SECONDS=0')
    expect(output.stdout).toContain('run this again with --apply')

    const applied = await settings(['--apply'], wanted)
    expect(applied.status).toBe(0)
    expect(applied.stdout).toContain('stored settings: ACTIVE_SESSION_POLICY=replace SESSION_TTL_SECONDS=90')

    const back = await settings(['--apply'], { ACTIVE_SESSION_POLICY: 'reject' })
    expect(back.stdout).toContain('stored settings: ACTIVE_SESSION_POLICY=reject SESSION_TTL_SECONDS=0')
    expect(back.stdout).toContain('previous settings: ACTIVE_SESSION_POLICY=replace SESSION_TTL_SECONDS=90')
  })

  it('[CAS-4] exits with status 2 for an invalid configuration, and reports a store that it cannot open', async () => {
    const wrong = await settings(['--apply'], { ACTIVE_SESSION_POLICY: 'maybe' })
    expect([wrong.status, wrong.stdout]).toEqual([2, ''])
    expect(wrong.stderr).toContain('ACTIVE_SESSION_POLICY: "maybe"')
    const unusable = await settings([], { DATA_DIR: '/dev/null' })
    expect(unusable.status).toBe(1)
    expect(unusable.stderr).toContain('cannot write to the data folder /dev/null')
  })

  it('[CAS-4] appears as a ready-to-paste command in the error of a server whose settings differ from the stored settings', async () => {
    const environment = { STORAGE: 'embedded', DATA_DIR: join(folder, "ann's data"), PORT: '0' }
    await settings(['--apply'], { ...environment, ACTIVE_SESSION_POLICY: 'reject' })
    const wanted = { ...environment, ACTIVE_SESSION_POLICY: 'replace', SESSION_TTL_SECONDS: '60' }
    const rejected = await runGamemesh(['serve'], { folder, environment: wanted }).finished
    expect(rejected).toMatchObject({ status: 1, stdout: '' })
    const [, command = ''] = / run: (.+)\n$/.exec(rejected.stderr) ?? []
    const { stdout } = await run('sh', ['-c', command], { cwd: folder, env: { PATH: process.env['PATH'] } })
    expect(stdout).toContain('stored settings: ACTIVE_SESSION_POLICY=replace SESSION_TTL_SECONDS=60')
    await startAndStop(wanted)
  })

  it('[ACC-13] requires --open before a server without PLAYER_KEY can join a protected cluster', async () => {
    const environment = { STORAGE: 'embedded', DATA_DIR: join(folder, 'protected'), PORT: '0' }
    const key = { PLAYER_KEY: 'the secret of the login service 01' }
    await startAndStop({ ...environment, ...key })
    expect(
      (await settings(['--apply'], { ...environment, ACTIVE_SESSION_POLICY: 'reject' })).stdout,
    ).toContain('is protected')
    const wanted = { ...environment, ACTIVE_SESSION_POLICY: 'reject' }
    const rejected = await runGamemesh(['serve'], { folder, environment: wanted }).finished
    expect(rejected.status).toBe(1)
    const [, command = ''] = / turn off authentication: (.+)\n$/.exec(rejected.stderr) ?? []
    const { stdout } = await run('sh', ['-c', command], { cwd: folder, env: { PATH: process.env['PATH'] } })
    expect(stdout).toContain('is open')
    await startAndStop(wanted)
  })
})
