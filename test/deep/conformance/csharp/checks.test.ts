import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from '@jest/globals'
import { compileCSharp } from '#support/conformance/dotnet.ts'

const TIMEOUT_MS = 120_000
const SAMPLES = 'packages/csharp/Samples~'

/** Runs a check in Checks.cs, and returns what it observed. */
async function run(check: string) {
  const [program = '', ...args] = await compileCSharp('Checks', ['test/deep/conformance/csharp/Checks.cs'])
  const { stdout } = await promisify(execFile)(program, [...args, check], { timeout: TIMEOUT_MS })
  return JSON.parse(stdout)
}

it('[CSHARP-1] runs events, the token provider and updaters on the context that connected', async () => {
  expect(await run('context')).toEqual({ token: true, event: true, currentValue: true, updater: true })
})

it('[CSHARP-1] stays connected while the main thread is blocked, and then delivers only the latest score and state', async () => {
  expect(await run('blocked')).toEqual({ scores: [1000], states: ['[1]', '[1000]'], sockets: 1 })
})

it('[CSHARP-810] delivers every log entry before the latest state, although the main thread is blocked and a handler throws', async () => {
  expect(await run('log')).toEqual({
    events: ['[1]', '2', '3', '[3]'],
    pendingMoves: ['7'],
    history: [],
    bugs: 2,
  })
})

it('[CSHARP-1] raises no event after Dispose', async () => {
  expect(await run('disposed')).toEqual({ events: 0 })
})

it('[CSHARP-1] rejects metadata with numbers that would make the server close the socket', async () => {
  expect(await run('numbers')).toEqual([true, false, true, false])
})

it('[CSHARP-1] retries after a transport returns null', async () => {
  expect(await run('transport')).toEqual({ region: 'eu', unusedFaults: 0 })
})

it('[CSHARP-1] accepts the same JSON as System.Text.Json, and keeps strings and 64-bit scores exact', async () => {
  const { valid, ...observed } = await run('json')
  expect(observed).toEqual({
    disagreements: [],
    isRead: true,
    sentScore: '-9223372036854775807',
    watched: '"\\é😀',
  })
  expect(valid).toBeGreaterThan(250)
})

it('[CSHARP-1] survives malformed messages from a server', async () => {
  expect(await run('garbage')).toEqual({ sockets: 1 })
})

it('[CSHARP-1] the Unity sample compiles as C# 9', async () => {
  const sources = [
    `${SAMPLES}/Quickstart/GamemeshQuickstart.cs`,
    'test/deep/conformance/csharp/UnityEngine.cs',
  ]
  const flags = ['-target:library', '-langversion:9', '-nullable:disable', '-warnaserror']
  await expect(compileCSharp('Quickstart', sources, flags)).resolves.toBeDefined()
})
