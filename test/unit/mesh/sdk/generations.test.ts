import { mkdtemp, readFile, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals'
import { GENERATION_FILE, Generations } from '#src/mesh/sdk/generations.ts'

describe("a node's generation", () => {
  let folder = ''
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'gamemesh-generations-'))
  })
  afterAll(() => rm(folder, { recursive: true }))

  it('[MESH-15] follows the wall clock and increases on each start, with or without a data directory', async () => {
    const generations = new Generations(undefined, () => 1_000.7)
    expect(await generations.next()).toBe(1_000)
    expect(await generations.next()).toBe(1_001)
    expect(await generations.next(5_000)).toBe(5_001)
    const kept = join(folder, 'kept')
    expect(await new Generations(kept, () => 2_000).next()).toBe(2_000)
    expect(await new Generations(kept, () => 1_000).next()).toBe(2_001)
    expect(await new Generations(kept, () => 3_000).next()).toBe(3_000)
  })

  it('[MESH-15] is saved atomically, without leftover files', async () => {
    const kept = join(folder, 'deep', 'er')
    await writeFile(join(folder, 'generation.new'), 'half of a num')
    const generation = await new Generations(kept, () => 77).next()
    expect(await readFile(join(kept, GENERATION_FILE), 'utf8')).toBe(`${generation}\n`)
    expect(await readdir(kept)).toEqual([GENERATION_FILE])
  })

  it('[MESH-15] is not guessed if the file is corrupt', async () => {
    await writeFile(join(folder, GENERATION_FILE), 'seven')
    await expect(new Generations(folder, () => 1).next()).rejects.toThrow(
      /does not contain a valid generation/,
    )
    await rm(join(folder, GENERATION_FILE))
    // A temporary file left by an interrupted save is ignored.
    expect(await new Generations(folder, () => 5).next()).toBe(5)
  })

  it('[MESH-15] cannot be exhausted by a forged generation', async () => {
    const kept = join(folder, 'forged')
    const generations = new Generations(kept, () => 1_000)
    const forged = generations.next(Number.MAX_SAFE_INTEGER - 2)
    await expect(forged).rejects.toThrow(/different name/)
    expect(await generations.next()).toBe(1_000)
  })
})
