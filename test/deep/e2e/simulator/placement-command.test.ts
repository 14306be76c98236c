import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from '@jest/globals'
import { freshFolder, gamemeshSim } from '#support/e2e/sim-commands.ts'

const EXAMPLE = 'examples/placement-day.json'

function fileWith(change: object): string {
  const file = join(freshFolder(), 'day.json')
  const example = JSON.parse(readFileSync(EXAMPLE, 'utf8')) as object
  writeFileSync(file, JSON.stringify({ ...example, ...change }))
  return file
}

describe('gamemesh sim placement', () => {
  it('[SIM-20, PLC-11] prints the table in docs/operate/placement.md, in which balanced has low latency and no overflow', async () => {
    const { stdout, status } = await gamemeshSim('placement')
    expect(status).toBe(0)
    const documented = readFileSync('docs/operate/placement.md', 'utf8')
    expect(documented).toContain(` sim placement\n${stdout}\`\`\`\n`)
    const [, meanMs, , beyondCapacity] = /^balanced .*/m.exec(stdout)?.[0].split(/ +/) ?? []
    expect(Number(meanMs)).toBeLessThanOrEqual(45)
    expect(beyondCapacity).toBe('0')
  })

  it('[SIM-20] compares the selected policies on the same seeded day', async () => {
    const file = fileWith({ sessions_per_player: 0.01 })
    const run = async (...args: string[]) => (await gamemeshSim('placement', file, '--json', ...args)).stdout
    const report = await run('--policies', 'load,first')
    expect(JSON.parse(report)).toMatchObject({
      level: 'placement',
      seed: 1,
      options: { policies: ['load', 'first'] },
      result: { policies: [{ policy: 'load' }, { policy: 'first' }] },
    })
    expect(await run('--policies', 'load,first', '--seed', '1')).toBe(report)
    expect(await run('--policies', 'load,first', '--seed', '2')).not.toBe(report)
  })

  it('[SIM-20] rejects an invalid scenario file and lists its errors', async () => {
    const { stderr, status } = await gamemeshSim(
      'placement',
      fileWith({ hours: [1], regions: [{ region: 'EU', location: 'Berlin' }] }),
    )
    expect(status).toBe(2)
    for (const problem of ['hours: ', 'regions.0.region: must be', 'regions.0.location: must be'])
      expect(stderr).toContain(problem)
    expect((await gamemeshSim('placement', '/nowhere')).status).toBe(2)
  })
})
