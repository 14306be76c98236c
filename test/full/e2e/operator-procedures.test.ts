// Each test pastes commands from a guide, and then checks what has become of the data.
import { cpSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { parseEnv } from 'node:util'
import { afterEach, beforeEach, describe, expect } from '@jest/globals'
import { hasStore } from '#src/backend/storage/embedded/data-file.ts'
import { InProcessCluster } from '#support/cluster.ts'
import { startSession } from '#support/e2e/live-server.ts'
import { documentedCommands, pasteCommands } from '#support/guide-commands.ts'
import { itNeeding } from '#support/needs.ts'
import { readEmbeddedRows, tablesContaining } from '#support/stored-rows.ts'

const BACKUPS = 'docs/operate/backups.md'
const ONE_SERVER = 'docs/operate/one-server.md'

/** Runs the container's commands on this machine. The file `stopped` marks a container that is not running. */
const DOCKER = `
  shift
  case $1 in
    stop) touch stopped ;;
    up) rm -f stopped ;;
    cp) cp -R "\${2#game:}" "$3" ;;
    exec | run)
      if [ $1 = exec ] && [ -e stopped ]; then exit 1; fi
      while [ $1 != game ]; do shift; done
      shift
      STORAGE=embedded DATA_DIR=$PWD/volume/store exec "$@" ;;
  esac`

let cluster: InProcessCluster
let folder: string
let day: number

beforeEach(() => {
  cluster = new InProcessCluster()
  folder = cluster.folder
  day = 0
})

afterEach(() => cluster.close())

/** Each call runs on another day. The folder `volume` stands for the container's `/data`. */
function paste(commands: string, programs = {}) {
  const local = commands.replaceAll(/(?<=[ :=])\/data\//g, `${folder}/volume/`)
  return pasteCommands(local, folder, { docker: DOCKER, date: `echo day-${++day}`, ...programs })
}

async function addUser(store: string, userId: string): Promise<void> {
  const server = await cluster.addServer({ DATA_DIR: store })
  await startSession(server.url, userId)
  await server.close()
}

async function listUsers(store: string): Promise<string[]> {
  const rows = await readEmbeddedRows(store)
  return ['early-user', 'late-user'].filter((userId) => tablesContaining(rows, [userId]).length > 0)
}

const readEnvFile = () => parseEnv(readFileSync(join(folder, '.env'), 'utf8'))

/** Returns the folder of the store. */
async function deployWithoutDocker(): Promise<string> {
  writeFileSync(join(folder, '.env'), 'STORAGE=embedded\n')
  await paste(documentedCommands(ONE_SERVER, '"DATA_DIR='))
  return readEnvFile()['DATA_DIR'] ?? ''
}

describe.each([
  ['in a clone', BACKUPS, async () => cluster.dataDir],
  ['without Docker', BACKUPS, deployWithoutDocker],
  ['with Docker', ONE_SERVER, async () => join(folder, 'volume/store')],
])('the embedded store %s', (_where, page, deploy) => {
  const backUp = () => paste(documentedCommands(page, ' backup '))
  const restore = (name: string, programs = {}) =>
    paste(documentedCommands(page, 'finish-restore').replaceAll('BACKUP', name), programs)
  const listBackups = () => readdirSync(join(folder, 'backups')).toSorted()

  let store: string
  let backup: string

  beforeEach(async () => {
    store = await deploy()
    await addUser(store, 'early-user')
    await backUp()
    backup = listBackups()[0] ?? ''
  })

  itNeeding('a POSIX shell')('[OPS-2822] is restored three times in a row, and after its loss', async () => {
    for (let round = 0; round < 3; round++) {
      await addUser(store, 'late-user')
      expect(await restore(backup)).toMatchObject({ status: 0, stdout: expect.stringContaining('finished') })
      expect(await listUsers(store)).toEqual(['early-user'])
    }

    const previousStores = globSync(`${store}.*`)
    expect(previousStores).toHaveLength(3)
    for (const previous of previousStores) expect(await listUsers(previous)).toContain('late-user')

    rmSync(store, { recursive: true })
    await restore(backup)
    expect(await listUsers(store)).toEqual(['early-user'])
  })

  itNeeding('a POSIX shell')('[OPS-2822] is unchanged by a restore that fails', async () => {
    await addUser(store, 'late-user')
    mkdirSync(join(folder, 'backups/empty'))

    for (const [name, programs] of [['missing'], ['empty'], [backup, { mv: 'exit 1' }]] as const) {
      const { status, stdout } = await restore(name, programs)
      expect(status).not.toBe(0)
      expect(stdout).not.toContain('finished')
      expect(await listUsers(store)).toEqual(['early-user', 'late-user'])
    }
  })

  itNeeding('a POSIX shell')(
    '[OPS-2823] gets a new backup each night, and no copy stays beside it',
    async () => {
      await addUser(store, 'late-user')
      expect(await backUp()).toMatchObject({ status: 0 })

      const users = await Promise.all(listBackups().map((name) => listUsers(join(folder, 'backups', name))))
      expect(users).toEqual([['early-user'], ['early-user', 'late-user']])
      expect(hasStore(join(store, '../backup'))).toBe(false)
    },
  )
})

itNeeding('a POSIX shell')(
  '[OPS-2823] a backup of a stopped container copies no leftover backup',
  async () => {
    await addUser(join(folder, 'volume/backup'), 'early-user')
    writeFileSync(join(folder, 'stopped'), '')

    expect((await paste(documentedCommands(ONE_SERVER, ' backup '))).status).not.toBe(0)
    expect(readdirSync(join(folder, 'backups'))).toEqual([])
  },
)

itNeeding('a POSIX shell')(
  "[OPS-2824] an update keeps the machine's store, backups and settings",
  async () => {
    const store = await deployWithoutDocker()
    const laptop = join(folder, 'laptop')
    await addUser(join(laptop, 'data'), 'early-user')
    for (const path of [store, cluster.dataDir]) await addUser(path, 'late-user')
    mkdirSync(join(laptop, 'backups'))
    for (const name of ['.env', 'rules.ts']) writeFileSync(join(laptop, name), '')

    // Many machines lack rsync, so this copies what the command does not exclude.
    const excluded = documentedCommands(ONE_SERVER, 'rsync').matchAll(/--exclude \/?(\S+)/g)
    const names = new Set(excluded.map(([, name]) => name))
    cpSync(laptop, folder, { recursive: true, filter: (path) => !names.has(relative(laptop, path)) })

    expect(readdirSync(folder)).toContain('rules.ts')
    expect(readdirSync(folder)).not.toContain('backups')
    expect(readEnvFile()['DATA_DIR']).toBe(store)
    for (const path of [store, cluster.dataDir]) expect(await listUsers(path)).toEqual(['late-user'])
  },
)

itNeeding('a POSIX shell', 'openssl')(
  "[OPS-2824] a second run of the starter's deployment keeps its key",
  async () => {
    writeFileSync(join(folder, '.env.example'), '')
    const deploy = async () => {
      await paste(documentedCommands('template/README.md', 'docker compose up'))
      return readEnvFile()['PLAYER_KEY']
    }

    const key = await deploy()
    expect(key).toHaveLength(64)
    expect(await deploy()).toBe(key)
  },
)

itNeeding('a POSIX shell')(
  '[OPS-2825] a move imports the configured store, and never an earlier export',
  async () => {
    await addUser(await deployWithoutDocker(), 'late-user')
    await addUser(cluster.dataDir, 'early-user')
    const move = (target: string) =>
      paste(
        documentedCommands('docs/operate/moving-data.md', 'gamemesh import').replace(
          /STORAGE=cassandra \S+/,
          `DATA_DIR=${target}`,
        ),
      )

    await move('first')
    expect(await listUsers(join(folder, 'first'))).toEqual(['late-user'])
    expect((await move('second')).status).not.toBe(0)
    expect(hasStore(join(folder, 'second'))).toBe(false)
  },
)
