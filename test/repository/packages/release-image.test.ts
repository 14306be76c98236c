import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect } from '@jest/globals'
import { itNeeding } from '#support/needs.ts'
import { readProjectFile, ROOT } from '#support/project-files.ts'

const it = itNeeding('a POSIX shell')

const { version } = JSON.parse(readProjectFile('package.json'))
const IMAGE = `studio/game:${version}`

/** Succeeds, unless its arguments match the pattern in FAILS. It then says that the image does not exist. */
const FAKE_DOCKER = `#!/bin/sh
if echo "$*" | grep -Eq "$FAILS"; then
  echo 'manifest unknown' >&2
  exit 1
fi
`
const LOOKUP = '^manifest inspect'
const NOTHING = '^$'

let folder: string

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'gamemesh-release-image-'))
  writeFileSync(join(folder, 'docker'), FAKE_DOCKER, { mode: 0o755 })
})

afterAll(() => rmSync(folder, { recursive: true }))

/** Runs a step of the release, and returns the Docker commands that it prints. */
function release(args: string[], { fails }: { fails: string }) {
  const { status, stdout } = spawnSync(
    process.execPath,
    ['scripts/release/main.ts', ...args, 'Studio/Game'],
    {
      cwd: ROOT,
      env: { PATH: `${folder}:${process.env['PATH']}`, FAILS: fails },
      encoding: 'utf8',
    },
  )
  return { status, commands: stdout.match(/(?<=^\$ docker ).*/gm) ?? [] }
}

const pushes = (commands: string[]) => commands.filter((command) => command.startsWith('push'))

it('[PACK-843] pushes an image only under the tag of its platform', () => {
  const { commands } = release(['image', '--publish'], { fails: LOOKUP })

  expect(pushes(commands)).toEqual([`push ${IMAGE}-${process.arch === 'x64' ? 'amd64' : 'arm64'}`])
})

it('[PACK-843] does not push an image that cannot load a native module', () => {
  const { status, commands } = release(['image', '--publish'], { fails: `${LOOKUP}|lmdb` })

  expect([status, pushes(commands)]).toEqual([1, []])
})

it('does not push an image in a dry run', () => {
  const { status, commands } = release(['image'], { fails: LOOKUP })

  expect([status, pushes(commands)]).toEqual([0, []])
})

it('[PACK-843] combines both platforms, and pushes the version tag last', () => {
  const { commands } = release(['manifest', '--publish'], { fails: LOOKUP })

  const channelTag = `studio/game:${version.includes('-') ? 'next' : 'latest'}`
  expect(commands).toEqual(
    [channelTag, IMAGE].map((tag) => `buildx imagetools create --tag ${tag} ${IMAGE}-amd64 ${IMAGE}-arm64`),
  )
})

it('[PACK-843] a rerun skips what is already published', () => {
  for (const step of ['image', 'manifest'])
    expect(release([step, '--publish'], { fails: NOTHING })).toEqual({ status: 0, commands: [] })
})
