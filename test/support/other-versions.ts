// Runs commands on the versions of Node and npm that users have, whichever ones run the tests.
import { execFile } from 'node:child_process'
import { tmpdir } from 'node:os'
import { promisify } from 'node:util'
import { nodePackage } from '../../scripts/pinned-node.js'

const run = promisify(execFile)

/** Each is a whole version or the start of one, such as `22`. A program that is omitted keeps its version. */
export interface Versions {
  readonly node?: string
  readonly npm?: string
}

/** Downloads these versions, and returns the environment variables with which a command finds them first. */
export async function useVersions({ node, npm }: Versions): Promise<{ PATH: string }> {
  const packages = []
  if (node) packages.push(`--package=${nodePackage(node).spec}`)
  if (npm) packages.push(`--package=npm@${npm}`)

  const printPath = ['--yes', '--prefer-offline', ...packages, '--', 'node', '--print', 'process.env.PATH']
  const PATH = (await run('npx', printPath, { cwd: tmpdir() })).stdout.trim()

  if (node) await assertVersion('node', node, PATH)
  if (npm) await assertVersion('npm', npm, PATH)
  return { PATH }
}

/** If a package lacks its program, the machine's own would run instead, and the test would prove nothing. */
async function assertVersion(program: string, version: string, PATH: string): Promise<void> {
  const { stdout } = await run(program, ['--version'], { env: { ...process.env, PATH } })
  const found = stdout.trim().replace(/^v/, '')
  if (!`${found}.`.startsWith(`${version}.`))
    throw new Error(`expected ${program} ${version}, but found ${found}`)
}
