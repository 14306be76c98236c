import { type Database, open, type RootDatabase } from 'lmdb'
import { errorMessage, isError } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger-port.ts'
import { StoreUnavailableError } from '../../sessions/errors.ts'
import type { Move, SessionPolicy } from '../../sessions/session.ts'

/** The format and the session rules of the data. */
export interface Header {
  readonly format: number
  readonly sessionPolicy: SessionPolicy
  /** Absent in data from before sessions could expire. */
  readonly sessionTtlMs?: number
}

/** A row of the book of servers. */
export interface ServerRow {
  readonly entry: string
  /** In the time of the machine. Absent: without an end. */
  readonly signedAtMs?: number
  readonly forMs?: number
}

interface Tables {
  readonly root: RootDatabase<Header, string>
  /** By session id: a pointer to the session in its user's list. */
  readonly sessions: Database<Buffer, string>
  /** By bare user: a pointer to the active session. By user and position: the session. */
  readonly users: Database<Buffer, Buffer>
  /** By bare region: the number of active sessions. By region and position: a copy of the active session. */
  readonly regions: Database<Buffer, Buffer>
  /** By session id: the time of the last keep-alive of an active session. */
  readonly lastSeen: Database<number, string>
  /** By session id and epoch: the move that began this epoch. */
  readonly moves: Database<Move, [string, number]>
  /** Values that all servers of the folder share, by name. */
  readonly clusterValues: Database<string, string>
  /** The book of servers, by name. */
  readonly servers: Database<ServerRow, string>
  /** By id: the text of `storedText`. */
  readonly players: Database<string, string>
  /** The keys of `rankingKey`, best player first. The values are empty. */
  readonly ranking: Database<Buffer, Buffer>
}

/** The mode of the files: they contain the cluster's secret. */
export const OWNER_ONLY = 0o600

/** LMDB's error after a failed write of its meta page. Nothing works until the files are reopened. */
const PANIC = 'MDB_PANIC'

/** The LMDB files of one folder and the tables in them. `rows.ts` describes their keys and values. */
export class Environment {
  readonly path: string
  readonly #log: Logger
  #tables: Tables | undefined
  #reopening: Promise<void> | undefined
  #isClosed = false

  constructor(path: string, log: Logger) {
    this.path = path
    this.#log = log
    this.#tables = openTables(path)
  }

  /** Throws while the files are being reopened. */
  get tables(): Tables {
    if (this.#tables) return this.#tables
    if (!this.#isClosed && !this.#reopening) this.reopenAfter(new Error(PANIC))
    throw new StoreUnavailableError(`the data in ${this.path} is being reopened after a disk failure`)
  }

  get root(): Tables['root'] {
    return this.tables.root
  }

  /** Makes the next reads see everything that any process has committed. */
  refresh(): void {
    this.root.resetReadTxn()
  }

  /** Atomic and durable: all of `work`'s writes are flushed to disk when the promise resolves, or none is made. */
  async transact(work: () => void): Promise<void> {
    try {
      // A process that was killed during a read keeps its snapshot, so no page can be reused and every commit grows the file.
      // lmdb-js clears such readers only on open and every ten minutes. The check costs one system call per process.
      this.root.readerCheck()
      // A child transaction, because a plain one keeps what was written before a throw.
      await this.root.childTransaction(work)
    } catch (error) {
      this.#logReason(error)
      this.reopenAfter(error)
      throw error
    }
  }

  /** Reopens the files if the error of a read or write was a panic. */
  reopenAfter(error: unknown): void {
    if (!errorMessage(error).includes(PANIC) || this.#isClosed) return
    this.#reopening ??= this.#reopen().finally(() => {
      this.#reopening = undefined
    })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#reopening
    await this.#tables?.root.close()
    this.#tables = undefined
  }

  async #reopen(): Promise<void> {
    const broken = this.#tables
    this.#tables = undefined
    try {
      await broken?.root.close()
    } catch (error) {
      this.#log.debug('closing the broken data folder failed', { error: errorMessage(error) })
    }
    try {
      this.#tables = openTables(this.path)
      this.#log.warn('the data folder was reopened after a failure of its disk', { data_dir: this.path })
    } catch (error) {
      this.#log.error('the data folder cannot be reopened', {
        data_dir: this.path,
        error: errorMessage(error),
      })
    }
  }

  /** lmdb-js gives the reason of a failed commit as a rejecting promise. Unhandled, it would end the process. */
  #logReason(error: unknown): void {
    if (!isError(error) || !('commitError' in error)) return
    Promise.resolve(error.commitError).catch((reason: unknown) => {
      this.#log.error('the data folder refused a commit', { error: errorMessage(reason) })
    })
  }
}

function openTables(path: string): Tables {
  // With overlappingSync another process could see, and pass on, a session that is not on disk yet.
  const options = {
    path,
    noSubdir: false,
    overlappingSync: false,
    eventTurnBatching: false,
    encoding: 'json',
    // Not written into the call, because the types do not know it.
    permissionsMode: OWNER_ONLY,
  } as const
  const root = open<Header, string>(options)
  return {
    root,
    sessions: root.openDB<Buffer, string>('sessions', { encoding: 'binary' }),
    users: root.openDB<Buffer, Buffer>('users', { encoding: 'binary', keyEncoding: 'binary' }),
    regions: root.openDB<Buffer, Buffer>('regions', { encoding: 'binary', keyEncoding: 'binary' }),
    lastSeen: root.openDB<number, string>('last-seen', { encoding: 'json' }),
    moves: root.openDB<Move, [string, number]>('moves', { encoding: 'json' }),
    clusterValues: root.openDB<string, string>('cluster', { encoding: 'string' }),
    servers: root.openDB<ServerRow, string>('servers', { encoding: 'json' }),
    players: root.openDB<string, string>('players', { encoding: 'string' }),
    ranking: root.openDB<Buffer, Buffer>('ranking', { encoding: 'binary', keyEncoding: 'binary' }),
  }
}
