import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from '@jest/globals'
import { readProjectFile } from '../tidy/project-files.ts'

const run = promisify(execFile)
const MAX_OUTPUT_BYTES = 64 * 1024 * 1024

const OLDEST_NODE = '22'

const UNIT_TESTS = ['backend', 'base', 'cli', 'client', 'gossiper', 'mesh', 'mesh-node', 'platform'].map(
  (folder) => `test/${folder}/`,
)

/** The versions between this one and the pinned one run the examples of all READMEs: `test/packages`. */
it(`the unit tests pass on Node ${OLDEST_NODE}`, async () => {
  const args = ['--yes', `--package=node@${OLDEST_NODE}`, '--', 'node', 'test/run.ts', ...UNIT_TESTS]
  const { stdout } = await run('npx', args, { maxBuffer: MAX_OUTPUT_BYTES }).catch(
    (error: { stdout: string; stderr: string }) => ({ stdout: `${error.stderr}\n${error.stdout}` }),
  )
  expect(stdout).toMatch(/^\d+ passed, 0 failed\s*$/m)
})

it('it is the oldest that package.json admits', () => {
  const { engines }: { engines: { node: string } } = JSON.parse(readProjectFile('package.json'))
  expect(engines.node).toMatch(new RegExp(`^\\^${OLDEST_NODE}\\.`))
})
