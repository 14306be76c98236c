// Each test pastes commands from a guide, and then checks what has become of the data.
import {
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { parseEnv } from 'node:util'
import { afterEach, beforeEach, describe, expect } from '@jest/globals'
import { DATA_FILE, hasStore } from '#src/backend/storage/embedded/data-file.ts'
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

  itNeeding('a POSIX shell')(
    '[OPS-2822] is unchanged by a restore that fails, and the next one succeeds',
    async () => {
      await addUser(store, 'late-user')
      mkdirSync(join(folder, 'backups/empty'))

      for (const [name, programs] of [['missing'], ['empty'], [backup, { mv: 'exit 1' }]] as const) {
        const { status, stdout } = await restore(name, programs)
        expect(status).not.toBe(0)
        expect(stdout).not.toContain('finished')
        expect(await listUsers(store)).toEqual(['early-user', 'late-user'])
      }

      // The stand-in for `mv` would outlast its call.
      rmSync(join(folder, 'bin/mv'))
      const { status, stdout } = await restore(backup)
      expect(status).toBe(0)
      expect(stdout).toMatch(/issue new tokens/i)
      expect(await listUsers(store)).toEqual(['early-user'])
    },
  )

  itNeeding('a POSIX shell')('[OPS-2822] is a private copy of a backup that is a symbolic link', async () => {
    const original = join(folder, 'backups', backup)
    symlinkSync(original, join(folder, 'backups/latest'))
    expect(await restore('latest')).toMatchObject({ status: 0 })

    await addUser(store, 'late-user')
    expect(await listUsers(original)).toEqual(['early-user'])
    expect(statSync(store).mode & 0o077).toBe(0)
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

describe('a restore without Docker', () => {
  const restore = () => paste(documentedCommands(BACKUPS, 'finish-restore').replaceAll('BACKUP', 'monday'))

  beforeEach(async () => {
    await addUser(cluster.dataDir, 'early-user')
    await cluster.run(['backup', 'backups/monday'])
    await addUser(cluster.dataDir, 'late-user')
  })

  itNeeding('a POSIX shell')('[OPS-2828] stops while a server is running', async () => {
    // With a key, the server requires a token. The operator's own URL and token must not hide the server.
    writeFileSync(join(folder, '.env'), 'GAMEMESH_URL=http://127.0.0.1:1\nGAMEMESH_TOKEN=revoked\n')
    const server = await cluster.addServer({ PLAYER_KEY: 'the secret of the login service 01' })
    expect(await restore()).toMatchObject({ status: 1, stdout: expect.stringContaining('Stop it first') })
    expect(globSync(`${cluster.dataDir}.*`)).toEqual([])

    await server.close()
    expect((await restore()).stdout).toContain('Start or restart every server')
  })

  itNeeding('a POSIX shell')('[OPS-2828] replaces a corrupt store', async () => {
    writeFileSync(join(cluster.dataDir, DATA_FILE), 'corrupt')
    expect(await restore()).toMatchObject({ status: 0 })
    expect(await listUsers(cluster.dataDir)).toEqual(['early-user'])
  })

  itNeeding('a POSIX shell')('[OPS-2828] reports a missing store', async () => {
    expect((await restore()).stdout).not.toContain('check DATA_DIR')
    rmSync(cluster.dataDir, { recursive: true })
    expect(await restore()).toMatchObject({ status: 0, stdout: expect.stringContaining('check DATA_DIR') })
  })

  itNeeding('a POSIX shell', 'Linux')(
    '[OPS-2828] follows a symbolic link, even to a lost store',
    async () => {
      const target = join(folder, 'other-disk')
      renameSync(cluster.dataDir, target)
      symlinkSync(target, cluster.dataDir)
      await restore()
      expect(await listUsers(target)).toEqual(['early-user'])

      rmSync(target, { recursive: true })
      await restore()
      expect(await listUsers(target)).toEqual(['early-user'])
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

describe('an update', () => {
  const game = ['data.json', 'rules.ts']
  const settings = ['.env', '.env.local', '.gamemesh-up.json', 'Caddyfile', 'compose.override.yaml']
  const data = ['data/file', 'data.cluster/file', 'data.old.1/file', 'backups/file', 'game.export']

  function createFiles(project: string, names: readonly string[]): void {
    for (const name of names) {
      const path = join(folder, project, name)
      mkdirSync(dirname(path), { recursive: true })
      writeFileSync(path, '')
    }
  }

  async function update(): Promise<void> {
    const command = documentedCommands(ONE_SERVER, 'rsync').replace('game.example:', '../')
    expect(await paste(`cd laptop\n${command}`)).toMatchObject({ status: 0 })
  }

  itNeeding('a POSIX shell', 'rsync')('[OPS-2824] copies the game, and no settings or data', async () => {
    createFiles('laptop', [...game, ...settings, ...data])
    await update()
    expect(readdirSync(join(folder, 'my-game')).toSorted()).toEqual(game)
  })

  itNeeding('a POSIX shell', 'rsync')(
    "[OPS-3200] removes deleted files, and keeps the machine's settings, data and build",
    async () => {
      const kept = [...game, ...settings, ...data, 'dist/index.html', 'node_modules/file']
      const deleted = ['computer.ts', 'public/answers.json']
      createFiles('laptop', game)
      createFiles('my-game', [...kept, ...deleted])
      await update()
      expect([...kept, ...deleted].filter((name) => existsSync(join(folder, 'my-game', name)))).toEqual(kept)
    },
  )
})

itNeeding('Linux', 'permission to create a PID namespace')(
  "[EMB-3203] a command in a second container reports that it has the server's process ID",
  async () => {
    const inContainer = 'unshare --pid --fork --kill-child gamemesh'
    const { stdout } = await paste(`
      export STORAGE=embedded DATA_DIR=volume/store HOST=127.0.0.1 PORT=0
      ${inContainer} serve > server.log 2>&1 &
      until gamemesh regions list || ! kill -0 $!; do sleep 0.2; done
      ${inContainer} doctor
      kill -9 $!`)

    expect(stdout).toMatch(/same process ID \(1\).*docker compose exec/)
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
