import { mkdir, open, readFile, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { errorMessage, isError } from '../../base/errors.ts'

export const GENERATION_FILE = 'generation'
/**
 * How far above the wall clock a generation reported by the mesh may lie: a hundred years, more than any clock is wrong. A
 * forged one could otherwise use up the numbers in the folder for good.
 */
const MAX_LEAD_MS = 100 * 365 * 86_400_000

/** Numbers the starts of a node. With a folder each number is higher than all before, else it follows the wall clock. */
export class Generations {
  readonly #folder: string | undefined
  readonly #wallMs: () => number
  #last = 0

  constructor(folder: string | undefined, wallMs: () => number) {
    this.#folder = folder
    this.#wallMs = wallMs
  }

  /** The number is on disk when this resolves. */
  async next(above = 0): Promise<number> {
    const wallMs = Math.floor(this.#wallMs())
    const saved = this.#folder === undefined ? 0 : await readSaved(this.#folder)
    const generation = Math.max(saved + 1, this.#last + 1, above + 1, wallMs)
    if (above > wallMs + MAX_LEAD_MS || !Number.isSafeInteger(generation))
      throw new RangeError(`there is no generation above ${above}: start the node under another name`)
    if (this.#folder !== undefined) await save(this.#folder, generation)
    this.#last = generation
    return generation
  }
}

async function readSaved(folder: string): Promise<number> {
  const path = join(folder, GENERATION_FILE)
  let content: string
  try {
    content = await readFile(path, 'utf8')
  } catch (error) {
    if (isError(error) && 'code' in error && error.code === 'ENOENT') return 0
    throw new Error(`${path} cannot be read: ${errorMessage(error)}`, { cause: error })
  }
  const saved = /^\d{1,16}\n?$/.test(content) ? Number(content) : Number.NaN
  if (Number.isSafeInteger(saved)) return saved
  throw new Error(
    `${path} does not hold the number of this node's last start: remove it, or use another folder`,
  )
}

/** Atomic: after a crash the file has the old or the new number. */
async function save(folder: string, generation: number): Promise<void> {
  const path = join(folder, GENERATION_FILE)
  const temporary = `${path}.new`
  await mkdir(folder, { recursive: true })
  const file = await open(temporary, 'w')
  try {
    await file.writeFile(`${generation}\n`)
    await file.sync()
  } finally {
    await file.close()
  }
  await rename(temporary, path)
  await syncFolder(folder)
}

/** Makes the rename durable. Windows does so by itself, and cannot sync a folder. */
async function syncFolder(folder: string): Promise<void> {
  if (process.platform === 'win32') return
  const handle = await open(folder, 'r')
  try {
    await handle.sync()
  } finally {
    await handle.close()
  }
}
