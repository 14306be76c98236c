import { execSync } from 'node:child_process'
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from '@jest/globals'
import { ROOT } from '#support/project-files.ts'

const folder = mkdtempSync(join(tmpdir(), 'gamemesh-scripts-'))
afterAll(() => rmSync(folder, { recursive: true }))

it('[GAME-872] npm start gives server.ts the variables of .env, unless the environment sets them', () => {
  copyFileSync(join(ROOT, 'template/package.json'), join(folder, 'package.json'))
  writeFileSync(join(folder, 'server.ts'), 'console.log(process.env.MOTD, process.env.SHOP)')
  writeFileSync(join(folder, '.env'), 'MOTD=hello\nSHOP=open\n')

  const env = { ...process.env, SHOP: 'closed' }
  expect(execSync('npm start --silent', { cwd: folder, env, encoding: 'utf8' }).trim()).toBe('hello closed')
})
