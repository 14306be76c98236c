import { createHash } from 'node:crypto'
import { closeSync, createReadStream, openSync, readSync, statSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { isKnownRecord, type StoreRecord } from '../../backend/storage/transfer.ts'
import { commandWithVersion, describeWriter, parseVersion } from '../../backend/storage/writer-version.ts'
import { isObject, tryParseJson } from '../../base/exact-json.ts'
import { version } from '../../platform/version.ts'
import { CommandError } from '../terminal.ts'
import { addToCounts, type Counts } from './counts.ts'

/**
 * An export file has one JSON object per line: a header, the records, and a last line with the SHA-256 of all bytes
 * before it. Only records have a `kind`. A reader ignores the fields that it does not know, on every line.
 */

export interface Summary {
  readonly sha256: string
  readonly counts: Counts
  /** Counts the records of the kinds that a later version has added. */
  readonly unknownCounts: Counts
}

/**
 * Raise this number only if an earlier version would misread a record, and keep reading every earlier format. A new
 * kind of record, a new field or a new format of a store does not raise it.
 */
const FORMAT = 1
const HEADER_PREFIX = '{"gamemesh_export":'

/** The file contains the cluster secret. */
const OWNER_ONLY = 0o600
/** Much longer than any record. The embedded store imports each chunk in one transaction. */
const CHUNK_LENGTH = 4 * 2 ** 20

/** Creates the file, and flushes it to disk. */
export function writeExportFile(path: string, records: AsyncIterable<StoreRecord>): Promise<void> {
  return writeFile(path, serialize(records), { flag: 'wx', mode: OWNER_ONLY, flush: true })
}

async function* serialize(records: AsyncIterable<StoreRecord>): AsyncGenerator<string> {
  const hash = createHash('sha256')
  let chunk = `${JSON.stringify({ gamemesh_export: FORMAT, version: version() })}\n`

  for await (const record of records) {
    chunk += `${JSON.stringify(record)}\n`
    if (chunk.length < CHUNK_LENGTH) continue

    hash.update(chunk)
    yield chunk
    chunk = ''
  }

  yield `${chunk}${JSON.stringify({ sha256: hash.update(chunk).digest('hex') })}\n`
}

/** Recognizes an export of any version by its first bytes. Returns false if the path cannot be read. */
export function isExportFile(path: string): boolean {
  const start = Buffer.alloc(HEADER_PREFIX.length)
  let file: number | undefined
  try {
    // Reading a device or a pipe could block forever.
    if (!statSync(path).isFile()) return false
    file = openSync(path, 'r')
    readSync(file, start)
    return start.toString() === HEADER_PREFIX
  } catch {
    return false
  } finally {
    if (file !== undefined) closeSync(file)
  }
}

/** Reads the whole file, and rejects if it is damaged. */
export async function verifyExportFile(path: string, onRecords: (count: number) => void): Promise<Summary> {
  const batches = readExportFile(path)
  for (;;) {
    const { done, value } = await batches.next()
    if (done) return value
    onRecords(value.length)
  }
}

/** Yields the known records in batches. Most damage is detected only after the last batch, so verify the file first. */
export async function* readExportFile(path: string): AsyncGenerator<StoreRecord[], Summary> {
  const hash = createHash('sha256')
  const counts: Counts = {}
  const unknownCounts: Counts = {}
  let header: string | undefined
  let lastLine: string | undefined

  for await (const lines of readLines(path)) {
    if (header === undefined) {
      header = lines.shift() ?? ''
      checkHeader(path, header)
      hash.update(`${header}\n`)
    }

    const records: StoreRecord[] = []
    for (const line of lines) {
      if (lastLine !== undefined) throw damagedFileError(path)

      const record = tryParseJson(line)
      if (!hasKind(record)) {
        lastLine = line
        continue
      }

      hash.update(`${line}\n`)
      if (isKnownRecord(record)) {
        addToCounts(counts, record)
        records.push(record)
      } else addToCounts(unknownCounts, record)
    }
    yield records
  }

  const sha256 = hash.digest('hex')
  if (parseFields(lastLine ?? '')['sha256'] !== sha256) throw damagedFileError(path)
  return { sha256, counts, unknownCounts }
}

/** Node's readline has no length limit, and also splits at U+2028, which JSON strings can contain. */
async function* readLines(path: string): AsyncGenerator<string[]> {
  let rest = ''

  for await (const chunk of createReadStream(path, { encoding: 'utf8', highWaterMark: CHUNK_LENGTH })) {
    const lines = `${rest}${chunk}`.split('\n')
    rest = lines.pop() ?? ''
    yield lines
    if (rest.length > CHUNK_LENGTH) break
  }

  if (rest !== '') throw damagedFileError(path)
}

function checkHeader(path: string, line: string): void {
  const header = parseFields(line)
  const format = header['gamemesh_export']
  if (typeof format === 'string')
    throw new CommandError(`${path} predates Gamemesh 0.1.0, so only the build that wrote it can import it`)
  if (typeof format !== 'number')
    throw new CommandError(`${path} is not a Gamemesh export; create one with "gamemesh export FILE"`)
  if (format <= FORMAT) return

  const writer = parseVersion(header['version'])
  throw new CommandError(
    `${path} was written by ${describeWriter(writer)} in export format ${format}, but this version reads formats up to ${FORMAT}; ` +
      `run ${commandWithVersion(writer, 'import FILE')}, and start the servers with that version or a later one`,
  )
}

function parseFields(line: string): Readonly<Record<string, unknown>> {
  const value = tryParseJson(line)
  return isObject(value) ? value : {}
}

function hasKind(value: unknown): value is { readonly kind: string } {
  return isObject(value) && typeof value['kind'] === 'string'
}

function damagedFileError(path: string): CommandError {
  return new CommandError(`${path} is damaged or incomplete; copy or export it again`)
}
