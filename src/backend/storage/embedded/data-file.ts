import { closeSync, fstatSync, openSync, readdirSync, readFileSync, readSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { isError } from '../../../base/errors.ts'
import { version } from '../../../platform/version.ts'
import { StoreUnavailableError } from '../errors.ts'
import { describeMigration, describeWriter, isLaterVersion, parseVersion } from '../writer-version.ts'

/**
 * Raise this number only if the previous version would misread the data, because operators must then stop the cluster
 * to export and import it. A new table or field needs no new format.
 */
export const FORMAT = 14

/** The format is part of the name, because LMDB writes to a folder as soon as it opens a file there. */
export const DATA_FILE = `data-v${FORMAT}.mdb`
export const LOCK_FILE = `${DATA_FILE}-lock`

const DATA_FILE_OF_ANY_FORMAT = /^data(-v\d+)?\.mdb$/

/** Holds the latest version of Gamemesh that has served or imported the folder. Every format must keep this file. */
export const VERSION_FILE = 'gamemesh-version'
/** An import creates this file before it creates the store. See `TransferStore.finishCreation`. */
export const IMPORT_MARK_FILE = 'unfinished-import'

/** Returns true if the folder has an embedded store in any format, or if an import has begun to create one. */
export function hasStore(folder: string): boolean {
  return listFolder(folder).some((name) => DATA_FILE_OF_ANY_FORMAT.test(name) || name === IMPORT_MARK_FILE)
}

/** Returns an error message if the folder has a store in another format. */
export function findFormatProblem(folder: string): string | undefined {
  const other = listFolder(folder).find((name) => name !== DATA_FILE && DATA_FILE_OF_ANY_FORMAT.test(name))
  if (other === undefined) return undefined

  const writer = readFolderVersion(folder)
  return (
    `the data folder ${folder} was written by ${describeWriter(writer)} in another format ` +
    `(found ${other}, expected ${DATA_FILE}), and was not changed. ${describeMigration(writer, 'DATA_DIR', folder)}`
  )
}

/** Returns undefined if the version is missing or unreadable. */
export function readFolderVersion(folder: string): string | undefined {
  try {
    return parseVersion(readFileSync(join(folder, VERSION_FILE), 'utf8').trim())
  } catch {
    return undefined
  }
}

export function recordFolderVersion(folder: string, writer = version()): void {
  if (isLaterVersion(writer, readFolderVersion(folder)))
    writeFileSync(join(folder, VERSION_FILE), `${writer}\n`, { flush: true })
}

/**
 * Lists a folder's contents. Returns an empty list if the folder is missing or unreadable. Any such error is reported
 * later, when the store is created.
 */
export function listFolder(folder: string): string[] {
  try {
    return readdirSync(folder)
  } catch {
    return []
  }
}

const PARTIAL_FILE_POLL_INTERVAL_MS = 50
const MAX_PARTIAL_FILE_POLLS = 40

/** Throws if the data file exists but LMDB could not open it safely. */
export async function checkDataFile(path: string): Promise<void> {
  let state = inspectDataFile(join(path, DATA_FILE))
  for (let polls = 0; state === 'unfinished' && polls < MAX_PARTIAL_FILE_POLLS; polls++) {
    await delay(PARTIAL_FILE_POLL_INTERVAL_MS)
    state = inspectDataFile(join(path, DATA_FILE))
  }
  if (state === 'absent' || state === 'usable') return
  throw corruptDataError(path, state === 'unfinished' ? 'the file is incomplete' : state.damage)
}

export function corruptDataError(path: string, what: string, cause?: unknown): StoreUnavailableError {
  return new StoreUnavailableError(
    `cannot open the data in ${path}: ${DATA_FILE}: ${what}. Restore the folder from a backup, or set DATA_DIR to a different folder`,
    { cause },
  )
}

/**
 * LMDB does not validate its memory-mapped file, so a corrupt or truncated file would crash the process. The code below
 * checks the two meta pages first, so that it can report an error instead. The offsets follow `MDB_page` and `MDB_meta`
 * in the LMDB version bundled with lmdb-js. All numbers are little endian.
 */

const MAGIC = 0xbeefc0de
const MAGIC_OFFSET = 24
const PAGE_SIZE_OFFSET = 48
const LAST_PAGE_OFFSET = 144
const TRANSACTION_OFFSET = 152
const META_BYTES = 160
const MIN_PAGE_SIZE = 256
const MAX_PAGE_SIZE = 65_536

/** A valid file can be a few pages shorter than its meta page says, because LMDB does not write freed pages. */
const MAX_MISSING_PAGES = 256

/** 'unfinished' means that another process may still be creating the file. */
type DataFileState = 'absent' | 'unfinished' | 'usable' | { readonly damage: string }

interface Meta {
  readonly pageSize: number
  readonly pages: bigint
  readonly transaction: bigint
}

function inspectDataFile(path: string): DataFileState {
  let file: number
  try {
    file = openSync(path, 'r')
  } catch (error) {
    if (isError(error) && 'code' in error && error.code === 'ENOENT') return 'absent'
    throw error
  }
  try {
    return inspect(file)
  } finally {
    closeSync(file)
  }
}

function inspect(file: number): DataFileState {
  const initialSize = fstatSync(file).size
  if (initialSize === 0) return 'absent'
  const first = readMeta(file, 0)
  const second = first && readMeta(file, first.pageSize)
  // Read the file size after reading the meta pages. Otherwise, a concurrent commit could grow the file and make it
  // appear truncated.
  const { size } = fstatSync(file)
  if (!first || !second) {
    return size < 2 * MIN_PAGE_SIZE || (first && size < 2 * first.pageSize)
      ? 'unfinished'
      : { damage: 'the file is not an LMDB database' }
  }
  const { pages, pageSize } = first.transaction > second.transaction ? first : second
  const missingPages = pages - BigInt(Math.floor(size / pageSize))
  if (missingPages > MAX_MISSING_PAGES)
    return { damage: `the file is truncated (${missingPages} of ${pages} pages are missing)` }
  return 'usable'
}

function readMeta(file: number, offset: number): Meta | undefined {
  const bytes = Buffer.alloc(META_BYTES)
  if (readSync(file, bytes, 0, META_BYTES, offset) < META_BYTES) return undefined
  const pageSize = bytes.readUInt32LE(PAGE_SIZE_OFFSET)
  if (bytes.readUInt32LE(MAGIC_OFFSET) !== MAGIC) return undefined
  if (pageSize < MIN_PAGE_SIZE || pageSize > MAX_PAGE_SIZE) return undefined
  return {
    pageSize,
    pages: bytes.readBigUInt64LE(LAST_PAGE_OFFSET) + 1n,
    transaction: bytes.readBigUInt64LE(TRANSACTION_OFFSET),
  }
}
