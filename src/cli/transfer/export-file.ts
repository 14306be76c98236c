import { createHash } from 'node:crypto'
import { closeSync, createReadStream, openSync, readSync, statSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { FORMAT as CASSANDRA_FORMAT } from '../../backend/storage/cassandra/schema/schema-steps.ts'
import { FORMAT as EMBEDDED_FORMAT } from '../../backend/storage/embedded/data-file.ts'
import type { StoreRecord } from '../../backend/storage/transfer.ts'
import { isObject, tryParseJson } from '../../base/exact-json.ts'
import { CommandError } from '../terminal.ts'
import { addToCounts, type Counts } from './counts.ts'

/** An export file has one JSON object per line: a header, the records, and a `Summary` of the records. */

export interface Summary {
  readonly sha256: string
  readonly counts: Counts
}

/** Raise this number when `StoreRecord` changes. */
const RECORD_FORMAT = 1
/** Records contain rows as the stores save them, so a new format of either store also invalidates a file. */
const FORMAT = `${RECORD_FORMAT}.${EMBEDDED_FORMAT}.${CASSANDRA_FORMAT}`
const HEADER_PREFIX = '{"gamemesh_export":'
const HEADER = `${HEADER_PREFIX}"${FORMAT}"}`

/** The file contains the cluster secret. */
const OWNER_ONLY = 0o600
/** Much longer than any record. The embedded store imports each chunk in one transaction. */
const CHUNK_LENGTH = 4 * 2 ** 20

class Summarizer {
  readonly #hash = createHash('sha256')
  readonly #counts: Counts = {}

  add(line: string, record: StoreRecord): void {
    this.#hash.update(line)
    addToCounts(this.#counts, record)
  }

  finish(): Summary {
    return { sha256: this.#hash.digest('hex'), counts: this.#counts }
  }
}

/** Creates the file, and flushes it to disk. */
export function writeExportFile(path: string, records: AsyncIterable<StoreRecord>): Promise<void> {
  return writeFile(path, serialize(records), { flag: 'wx', mode: OWNER_ONLY, flush: true })
}

async function* serialize(records: AsyncIterable<StoreRecord>): AsyncGenerator<string> {
  const summarizer = new Summarizer()
  let chunk = `${HEADER}\n`

  for await (const record of records) {
    const line = JSON.stringify(record)
    summarizer.add(line, record)
    chunk += `${line}\n`
    if (chunk.length < CHUNK_LENGTH) continue

    yield chunk
    chunk = ''
  }

  yield `${chunk}${JSON.stringify(summarizer.finish())}\n`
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

/** Yields the records in batches. Most damage is detected only after the last batch, so verify the file first. */
export async function* readExportFile(path: string): AsyncGenerator<StoreRecord[], Summary> {
  const summarizer = new Summarizer()
  let hasHeader = false
  let summaryLine: string | undefined

  for await (const lines of readLines(path)) {
    if (!hasHeader) checkHeader(path, lines.shift())
    hasHeader = true

    const records: StoreRecord[] = []
    for (const line of lines) {
      if (summaryLine !== undefined) throw damagedFileError(path)

      const record = tryParseJson(line)
      if (isRecord(record)) {
        summarizer.add(line, record)
        records.push(record)
      } else summaryLine = line
    }
    yield records
  }

  const summary = summarizer.finish()
  if (summaryLine !== JSON.stringify(summary)) throw damagedFileError(path)
  return summary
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

function checkHeader(path: string, line = ''): void {
  if (line === HEADER) return
  throw new CommandError(
    line.startsWith(HEADER_PREFIX)
      ? `${path} does not have this version's format (${FORMAT}); import it with the version of Gamemesh that exported it`
      : `${path} is not a Gamemesh export; create one with "gamemesh export FILE"`,
  )
}

/** The checksum covers the other fields. */
function isRecord(value: unknown): value is StoreRecord {
  return isObject(value) && typeof value['kind'] === 'string'
}

function damagedFileError(path: string): CommandError {
  return new CommandError(`${path} is damaged or incomplete; copy or export it again`)
}
