import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect } from '@jest/globals'
import { InProcessCluster } from '#support/cluster.ts'
import { itNeeding } from '#support/needs.ts'

const it = itNeeding('a POSIX shell', 'curl')
const run = promisify(execFile)
const PAGE = readFileSync(new URL('../../../../docs/reference/http.md', import.meta.url), 'utf8')
const FIRST_PORT = 8080

const cluster = new InProcessCluster()
let port: number

beforeAll(async () => {
  port = (await cluster.addLocalServers()).main.port
})

afterAll(() => cluster.close())

/** The command blocks of the page, each with its documented response. */
function examples() {
  const withoutCode = PAGE.replaceAll(/^```(?:sh|ts)\n.*?^```\n/gms, '')
  const blocks = [...withoutCode.matchAll(/^```\n(.*?)^```(?:\n```json\n(.*?)^```)?/gms)]
  return blocks.map(([, commands = '', documentedOutput = '']) => ({ commands, documentedOutput }))
}

it('[DOC-1] the examples in docs/reference/http.md run in order and return the documented fields', async () => {
  const script = examples().map(({ commands }) => `${commands}echo; echo ==`)
  const text = [`curl() { command curl --silent --show-error --fail-with-body "$@"; }`, 'set -e', ...script]
    .join('\n')
    .replaceAll(/localhost:(\d+)/g, (_, documented) => `localhost:${port + Number(documented) - FIRST_PORT}`)
  const { stdout } = await run('bash', ['-c', text])
  const outputs = stdout.split('\n==\n')
  for (const [index, { commands, documentedOutput }] of examples().entries()) {
    const keys = (json: string) => Object.keys(JSON.parse(json))
    expect({ commands, keys: keys(outputs[index] ?? '') }).toEqual({ commands, keys: keys(documentedOutput) })
  }
  expect(examples()).toHaveLength(7)
})
