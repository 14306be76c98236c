import { createHash } from 'node:crypto'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { version } from '#src/platform/version.ts'
import { InProcessCluster } from '#support/cluster.ts'

const TICKET = { kind: 'tickets', key: 'alice', version: 1, data: '{}', expiresAtMs: 8e12 }

let cluster: InProcessCluster

beforeEach(() => {
  cluster = new InProcessCluster()
})
afterEach(() => cluster.close())

/** Imports a file that was written without this version's code. */
function importLines(lines: readonly object[], lastLine: object = {}) {
  const content = lines.map((line) => `${JSON.stringify(line)}\n`).join('')
  const sha256 = createHash('sha256').update(content).digest('hex')
  writeFileSync(join(cluster.folder, 'in'), `${content}${JSON.stringify({ ...lastLine, sha256 })}\n`)
  return cluster.run(['import', 'in'])
}

async function exportLines(): Promise<unknown[]> {
  expect(await cluster.run(['export', 'out'])).toMatchObject({ status: 0 })
  const lines = readFileSync(join(cluster.folder, 'out'), 'utf8').trimEnd().split('\n')
  return lines.map((line) => JSON.parse(line))
}

describe('the export format', () => {
  it('[UPG-60] names the version that wrote the file, and any version can have written it', async () => {
    await importLines([{ gamemesh_export: 1, version: '0.0.1' }, TICKET])

    expect(await exportLines()).toEqual([
      { gamemesh_export: 1, version: version() },
      TICKET,
      { sha256: expect.any(String) },
    ])
  })

  it.each([
    ['7.1.0', 'written by Gamemesh 7.1.0 in export format 999', '"npx gamemesh@7.1.0 import FILE"'],
    ['npm:malware', 'written by another version of Gamemesh', 'with the version that wrote the data'],
  ])('[UPG-60] is rejected if it is later, and the error says what to do (%s)', async (writer, who, step) => {
    const { status, stderr } = await importLines([{ gamemesh_export: 999, version: writer }])

    expect(status).toBe(1)
    expect(stderr).toContain(who)
    expect(stderr).toContain(step)
    expect(existsSync(cluster.dataDir)).toBe(false)
  })

  it('[BAD-3] can have a row that an early build mistook for an entry', async () => {
    const misread = { kind: 'match_values', partition: 'lobby', key: 'b', value: '{}', expiresAtMs: 8e12 }
    const { status, stdout } = await importLines([{ gamemesh_export: 1 }, misread, TICKET])

    expect(status).toBe(0)
    expect(stdout).toMatch(/ {2}tickets: 1\nskipped these records.*\n {2}match values: 1\n/)
  })

  it('[UPG-61] can gain kinds of records, and fields on every line', async () => {
    const guild = { kind: 'guilds', name: 'red' }
    const { status, stdout } = await importLines(
      [{ gamemesh_export: 1, version: '7.1.0', site: 'eu' }, guild, { ...TICKET, priority: 3 }, guild],
      { records: 3 },
    )

    expect(status).toBe(0)
    expect(stdout).toMatch(/ {2}tickets: 1\nskipped these records.*\n {2}guilds: 2\n/)
    expect((await exportLines()).slice(1, -1)).toEqual([TICKET])
  })
})
