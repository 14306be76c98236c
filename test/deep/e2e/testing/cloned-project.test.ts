import { execFileSync } from 'node:child_process'
import { appendFileSync, existsSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { parseEnv } from 'node:util'
import { expect, it } from '@jest/globals'
import { loginAsGuest } from '#src/client/index.ts'
import { eventually } from '#support/eventually.ts'
import { followGuide } from '#support/guide-project.ts'
import { ROOT } from '#support/project-files.ts'
import { BackgroundProcess } from '#support/server-process.ts'

/** Returns the starter as a teammate gets it from Git, without `.env`. */
function cloneStarter() {
  const project = followGuide('docs/build/dev-server.md')
  renameSync(join(project.folder, '_gitignore'), join(project.folder, '.gitignore'))
  execFileSync('git', ['init', '--quiet'], { cwd: project.folder })
  return { ...project, envFile: join(project.folder, '.env') }
}

/** Runs the development server until it has logged in a guest, or has failed to. */
async function logInGuest(folder: string, name = 'vite') {
  const args = [join(ROOT, 'node_modules/vite/bin/vite.js'), '--port=0', '--configLoader=native']
  const vite = new BackgroundProcess({ name, folder, args, env: { CI: 'true', NO_COLOR: '1' } })
  try {
    const url = await eventually('Vite prints its URLs', () => /Seats: +(\S+)\/seats/.exec(vite.log())?.[1])
    const { status } = await fetch(`${url}/health`)
    return status === 200 ? await loginAsGuest(url) : undefined
  } finally {
    vite.child.kill()
    await vite.exited
  }
}

it('[DEV-646] the development server gives each clone its own key, and keeps it', async () => {
  using ann = cloneStarter()
  using bob = cloneStarter()
  appendFileSync(`${bob.envFile}.example`, 'PLAYER_KEY=a-placeholder-that-everyone-can-read')

  expect(await logInGuest(ann.folder)).toBeDefined()
  const settings = readFileSync(ann.envFile, 'utf8')
  await logInGuest(ann.folder, 'second-run')
  await logInGuest(bob.folder)

  const keys = [ann, bob].map(({ envFile }) => parseEnv(readFileSync(envFile, 'utf8'))['PLAYER_KEY'])
  for (const key of keys) expect(key).toMatch(/^[\da-f]{64}$/)
  expect(keys[0]).not.toBe(keys[1])
  expect(readFileSync(ann.envFile, 'utf8')).toBe(settings)
})

it('[DEV-646] the development server writes no key that Git could commit', async () => {
  using project = cloneStarter()
  rmSync(join(project.folder, '.gitignore'))

  expect(await logInGuest(project.folder)).toBeUndefined()
  expect(existsSync(project.envFile)).toBe(false)
})
