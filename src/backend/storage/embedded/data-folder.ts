import {
  chmodSync,
  closeSync,
  fstatSync,
  fsyncSync,
  openSync,
  readSync,
  realpathSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { RootDatabase } from 'lmdb'
import { assert, errorMessage, isError } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { DifferentRulesError, StoreUnavailableError } from '../../sessions/errors.ts'
import { DEFAULT_RULES, sameRules, type SessionRules } from '../../sessions/session.ts'
import type { ClusterValues } from '../../regions/cluster-secret.ts'
import { EmbeddedClusterValues } from './cluster-values.ts'
import { Environment, type Header, OWNER_ONLY } from './environment.ts'
import { makeFolder } from './make-folder.ts'

/** The layout of the tables. Raised by a change that another version could not read. */
const FORMAT = 2

/** More than a new LMDB environment takes. */
const PROBE_BYTES = 256 * 1024

/** The share that one store has in a data folder. */
export interface DataFolder {
  readonly environment: Environment
  readonly close: () => Promise<void>
}

interface Shared {
  readonly environment: Environment
  users: number
}

/**
 * The stores of one process share one environment per folder. LMDB's lock is per process, and a second environment could
 * deadlock: the first one releases the lock on the same thread.
 */
const environments = new Map<string, Shared>()

/** Opens the folder, or creates it. Rejects with an error that tells the operator what to do. */
export async function openDataFolder(dataDir: string, rules: SessionRules, log: Logger): Promise<DataFolder> {
  const shared = await openShared(dataDir, log)
  const { environment } = shared
  try {
    checkHeader(environment.root, environment.path, rules)
  } catch (error) {
    await release(shared)
    throw error
  }
  return { environment, close: () => release(shared) }
}

/** Opens the folder for one piece of work, whatever rules it has. */
export async function withDataFolder<T>(
  dataDir: string,
  log: Logger,
  work: (environment: Environment) => T | Promise<T>,
): Promise<T> {
  const shared = await openShared(dataDir, log)
  try {
    return await work(shared.environment)
  } finally {
    await release(shared)
  }
}

async function openShared(dataDir: string, log: Logger): Promise<Shared> {
  const path = prepareDirectory(dataDir)
  await checkDataFile(path)
  restrictToOwner(join(path, DATA_FILE), log)
  const shared = environments.get(path) ?? { environment: openEnvironment(path, log), users: 0 }
  environments.set(path, shared)
  shared.users += 1
  return shared
}

const READABLE_BY_ALL = 0o004

/** Earlier versions let all users read the file. A mode that shares it only with a group is the operator's choice, and stays. */
function restrictToOwner(file: string, log: Logger): void {
  const mode = statSync(file, { throwIfNoEntry: false })?.mode ?? OWNER_ONLY
  if ((mode & READABLE_BY_ALL) === 0) return
  try {
    chmodSync(file, OWNER_ONLY)
  } catch (error) {
    log.warn('all users of this machine can read the secret of the cluster', {
      error: errorMessage(error),
      remedy: `as its owner, run: chmod 600 ${file}`,
    })
  }
}

function openEnvironment(path: string, log: Logger): Environment {
  try {
    return new Environment(path, log)
  } catch (error) {
    throw damaged(path, errorMessage(error), error)
  }
}

async function release(shared: Shared): Promise<void> {
  shared.users -= 1
  assert(shared.users >= 0, 'a data folder is closed once by each store')
  if (shared.users > 0) return
  environments.delete(shared.environment.path)
  await shared.environment.close()
}

function prepareDirectory(dataDir: string): string {
  try {
    makeFolder(dataDir)
    const path = realpathSync(dataDir)
    // LMDB maps its files into memory, where a full disk is a fatal signal instead of an error. So a probe is written first.
    const probe = join(path, `.probe-${process.pid}`)
    try {
      const file = openSync(probe, 'w')
      try {
        writeSync(file, Buffer.alloc(PROBE_BYTES))
        fsyncSync(file)
      } finally {
        closeSync(file)
      }
    } finally {
      rmSync(probe, { force: true })
    }
    return path
  } catch (error) {
    throw new StoreUnavailableError(
      `cannot write to the data folder ${dataDir}: ${errorMessage(error)}. Set DATA_DIR to a folder that this user can write to and that has free space`,
      { cause: error },
    )
  }
}

export const DATA_FILE = 'data.mdb'
const UNFINISHED_POLL_MS = 50
const UNFINISHED_POLLS = 40

async function checkDataFile(path: string): Promise<void> {
  let state = inspectDataFile(join(path, DATA_FILE))
  for (let polls = 0; state === 'unfinished' && polls < UNFINISHED_POLLS; polls++) {
    await delay(UNFINISHED_POLL_MS)
    state = inspectDataFile(join(path, DATA_FILE))
  }
  if (state === 'absent' || state === 'usable') return
  throw damaged(path, state === 'unfinished' ? 'it was never finished' : state.damage)
}

function damaged(path: string, what: string, cause?: unknown): StoreUnavailableError {
  return new StoreUnavailableError(
    `cannot open the data in ${path}: ${DATA_FILE}: ${what}. Restore the folder from a backup, or set DATA_DIR to another one`,
    { cause },
  )
}

/*
 * LMDB maps its file into memory and trusts it: a foreign or truncated file would end the process with a signal instead of
 * an error. So its two meta pages are checked first. Offsets as in `MDB_page` and `MDB_meta` of the LMDB in lmdb-js; all
 * numbers are little-endian.
 */

const MAGIC = 0xbeefc0de
const MAGIC_AT = 24
const PAGE_SIZE_AT = 48
const LAST_PAGE_AT = 144
const TRANSACTION_AT = 152
const META_BYTES = 160
const MIN_PAGE_SIZE = 256
const MAX_PAGE_SIZE = 65_536

/** A few last pages may be missing, because they were freed before they were ever written. */
const MISSING_PAGES_ALLOWED = 256

/** 'unfinished': another process may be creating the file. */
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
  const found = fstatSync(file).size
  if (found === 0) return 'absent'
  const first = readMeta(file, 0)
  const second = first && readMeta(file, first.pageSize)
  // The size is read after the meta pages: the file only grows, and pages are written before the meta page that counts them.
  const { size } = fstatSync(file)
  if (!first || !second) {
    return size < 2 * MIN_PAGE_SIZE || (first && size < 2 * first.pageSize)
      ? 'unfinished'
      : { damage: 'it is not a database' }
  }
  const { pages, pageSize } = first.transaction > second.transaction ? first : second
  const missing = pages - BigInt(Math.floor(size / pageSize))
  if (missing > MISSING_PAGES_ALLOWED)
    return { damage: `${missing} of its ${pages} pages are missing at the end` }
  return 'usable'
}

function readMeta(file: number, at: number): Meta | undefined {
  const bytes = Buffer.alloc(META_BYTES)
  if (readSync(file, bytes, 0, META_BYTES, at) < META_BYTES) return undefined
  const pageSize = bytes.readUInt32LE(PAGE_SIZE_AT)
  if (bytes.readUInt32LE(MAGIC_AT) !== MAGIC) return undefined
  if (pageSize < MIN_PAGE_SIZE || pageSize > MAX_PAGE_SIZE) return undefined
  return {
    pageSize,
    pages: bytes.readBigUInt64LE(LAST_PAGE_AT) + 1n,
    transaction: bytes.readBigUInt64LE(TRANSACTION_AT),
  }
}

const HEADER_KEY = 'gamemesh'

function checkHeader(root: RootDatabase<Header, string>, path: string, rules: SessionRules): void {
  const header =
    root.get(HEADER_KEY) ??
    root.transactionSync(() => {
      const written = root.get(HEADER_KEY)
      if (!written) root.putSync(HEADER_KEY, headerOf(rules))
      return written
    })
  if (!header) return
  ensureFormat(header, path)
  const kept = rulesOf(header)
  if (!kept || sameRules(kept, rules)) return
  throw new DifferentRulesError(`the data folder ${path}`, kept, rules)
}

function ensureFormat({ format }: Header, path: string): void {
  if (format === FORMAT) return
  const age = format > FORMAT ? 'a newer' : 'an older'
  throw new StoreUnavailableError(
    `the data in ${path} was written by ${age} version of Gamemesh (format ${format}, this version knows ${FORMAT}): run that version, or set DATA_DIR to another folder`,
  )
}

/** Undecoded, to detect changes cheaply. */
export function headerBytes(environment: Environment): Buffer {
  return environment.root.getBinary(HEADER_KEY) ?? Buffer.alloc(0)
}

/** The session rules that are stored in the folder now. */
export function currentRules(environment: Environment): SessionRules | undefined {
  return rulesOf(environment.root.get(HEADER_KEY))
}

function rulesOf(header: Header | undefined): SessionRules | undefined {
  return header && { policy: header.sessionPolicy, ttlMs: header.sessionTtlMs ?? 0 }
}

function headerOf({ policy, ttlMs }: SessionRules): Header {
  return { format: FORMAT, sessionPolicy: policy, sessionTtlMs: ttlMs }
}

/** Reads the folder's session rules and applies `change` to them. Running servers detect a change and refuse starts. */
export async function folderRules(
  dataDir: string,
  change: Partial<SessionRules>,
  log: Logger,
): Promise<{ readonly before: SessionRules | undefined; readonly now: SessionRules }> {
  return withDataFolder(dataDir, log, ({ root, path }) =>
    root.transactionSync(() => {
      const header = root.get(HEADER_KEY)
      if (header) ensureFormat(header, path)
      const before = rulesOf(header)
      const now = { ...DEFAULT_RULES, ...before, ...change }
      if (!sameRules(before ?? DEFAULT_RULES, now)) root.putSync(HEADER_KEY, headerOf(now))
      return { before, now }
    }),
  )
}

/** Runs `use` with the shared values of the folder, without opening its sessions. */
export function withFolderValues<T>(
  dataDir: string,
  log: Logger,
  use: (values: ClusterValues) => Promise<T>,
): Promise<T> {
  return withDataFolder(dataDir, log, (environment) => {
    const header = environment.root.get(HEADER_KEY)
    if (header) ensureFormat(header, environment.path)
    return use(new EmbeddedClusterValues(environment))
  })
}
