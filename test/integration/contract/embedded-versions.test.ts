import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals'
import { DATA_FILE, VERSION_FILE } from '#src/backend/storage/embedded/data-file.ts'
import { version } from '#src/platform/version.ts'
import { InProcessCluster } from '#support/cluster.ts'

let cluster: InProcessCluster

beforeEach(async () => {
  cluster = new InProcessCluster()
  await cluster.operatorToken()
})
afterEach(() => cluster.close())

const readVersion = (folder = cluster.dataDir) => readFileSync(join(folder, VERSION_FILE), 'utf8').trim()
const writeVersion = (writer: string) => writeFileSync(join(cluster.dataDir, VERSION_FILE), writer)

describe('a data folder', () => {
  it.each([
    ['0.0.1', version()],
    ['', version()],
    ['70.1.0', '70.1.0'],
  ])('[UPG-64] records the latest version that has served it (after "%s")', async (earlier, expected) => {
    writeVersion(earlier)
    await cluster.addServer()
    expect(readVersion()).toBe(expected)
  })

  it('[UPG-64] records the version of no command, except for an import that it accepts', async () => {
    writeVersion('0.0.1')
    for (const args of [['settings'], ['doctor'], ['export', 'file']]) await cluster.run(args)
    expect((await cluster.run(['import', 'file'])).stderr).toContain('already has data')
    expect(readVersion()).toBe('0.0.1')

    const DATA_DIR = join(cluster.folder, 'new')
    await cluster.run(['import', 'file'], { DATA_DIR })
    expect(readVersion(DATA_DIR)).toBe(version())
  })

  it.each(['data', 'backup'])(
    '[UPG-65] in another format is rejected with its version and the steps that keep it (%s)',
    async (name) => {
      writeVersion('70.1.0')
      await cluster.run(['backup', 'backup'])
      const DATA_DIR = join(cluster.folder, name)
      renameSync(join(DATA_DIR, DATA_FILE), join(DATA_DIR, 'data-v999.mdb'))

      const { status, stderr } = await cluster.run(['finish-restore'], { DATA_DIR })
      expect(status).toBe(1)
      expect(stderr).toContain('was written by Gamemesh 70.1.0 in another format')
      expect(stderr).toContain(
        `stop all servers, set DATA_DIR=${DATA_DIR}, and run "npx gamemesh@70.1.0 export FILE". ` +
          'Then set DATA_DIR to a new name, and run "gamemesh import FILE" with this version',
      )
    },
  )

  it('[UPG-63] is exported with a warning only if a later version has served it', async () => {
    expect((await cluster.run(['export', 'complete'])).stdout).not.toContain('omits')

    writeVersion('70.1.0')
    expect((await cluster.run(['export', 'partial'])).stdout).toContain(
      'omits any tables and columns that Gamemesh 70.1.0 added to this store; to include them, run "npx gamemesh@70.1.0 export FILE"',
    )
  })
})
