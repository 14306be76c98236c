import { spawnSync } from 'node:child_process'
import { appendFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it } from '@jest/globals'
import { readProjectFile } from '#support/project-files.ts'
import { callCli } from '#support/cli.ts'
import { followGuide } from '#support/guide-project.ts'

const project = followGuide('docs/build/rules.md')
const { folder } = project
afterAll(() => project[Symbol.dispose]())

const blocks = readProjectFile('docs/build/testing-rules.md').matchAll(/^```js\b.*?\n(.*?)^```/gms)
const [tests = '', moves = ''] = [...blocks].map(([, code]) => code)
writeFileSync(join(folder, 'rules.test.js'), tests)
appendFileSync(join(folder, 'rules.js'), `\n${moves}`)

it("[DOC-1080] the testing guide's tests pass with the rules guide's game", () => {
  expect(
    spawnSync(process.execPath, ['--test', 'rules.test.js'], { cwd: folder, encoding: 'utf8' }),
  ).toMatchObject({
    stdout: expect.stringContaining('sees only their own hand'),
    status: 0,
  })
})

it("[DOC-1080] a playtest of the rules guide's game finds no bugs", async () => {
  expect(await callCli(['playtest', 'rules.js', '--games', '6'], { folder })).toMatchObject({
    stderr: '',
    status: 0,
  })
})
