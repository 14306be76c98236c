import { execFile } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it } from '@jest/globals'
import { filesWithPlantedBugs } from '#support/simulation/planted/find-in-files.ts'
import { readProjectFile, ROOT } from '#support/project-files.ts'

const run = promisify(execFile)

it('[OPS-11, SIM-13] the Dockerfile builds the servers and their pages from its build context alone, without planted bugs', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'gamemesh-docker-build-'))
  try {
    for (const [, file = ''] of readProjectFile('.dockerignore').matchAll(/^!(.+)$/gm))
      cpSync(join(ROOT, file), join(folder, file), { recursive: true })
    symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'))
    const commands = [...readProjectFile('Dockerfile').matchAll(/^RUN (npm run .+)$/gm)]
    expect(commands).toHaveLength(1)
    for (const [, command = ''] of commands) await run('sh', ['-c', command], { cwd: folder })
    for (const built of ['dist/cli/main.js', 'dist/web/console.html', 'dist/web/cards.html'])
      expect(existsSync(join(folder, built))).toBe(true)
    expect(filesWithPlantedBugs(join(folder, 'dist'))).toEqual([])
  } finally {
    rmSync(folder, { recursive: true })
  }
})
