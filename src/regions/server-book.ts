import type { RegionRegistration } from './region.ts'

/** What a server says about itself, in the book and in the mesh. */
export interface ServerFacts extends RegionRegistration {
  readonly role: 'main' | 'regional'
  /** Clients follow sessions at this server, so it wants news. */
  readonly hasFeeds?: boolean
  /** When it last drained or released a region. A new time is news: the others read the book at once. */
  readonly drainedAt?: number
}

/** A server in the book. */
export interface SignedServer {
  /** That of its node in the mesh. */
  readonly name: string
  readonly facts: ServerFacts
  /** Where its node listens. Absent for a server that is no node. */
  readonly meshAddress?: string
  /** Changes with every renewal of the lease; never compared with a clock. Absent for registrations and earlier versions. */
  readonly renewedAt?: number
  /** Main signs for a server that is no node: on which host, and when the server has registered there. */
  readonly registered?: { readonly at: string; readonly atMs: number }
}

export interface BookContent {
  readonly servers: readonly SignedServer[]
  /** The regions that an operator has drained, by name. */
  readonly drainedRegions: readonly string[]
  /** The regions that have ever had an authenticated server. */
  readonly authenticatedRegions: readonly string[]
  /** By region: how long servers have observed it without a lease. A duration, so that no clocks are compared. */
  readonly outagesMs: ReadonlyMap<string, number>
}

/** The list of live servers in the store. Servers that share a store find each other by it. */
export interface ServerBook {
  /** Says that the server is alive. Its row disappears after `forMs`, unless it is signed again. */
  sign(server: SignedServer, forMs: number): Promise<void>
  read(): Promise<BookContent>
  /** Writes a row that never expires. The last write wins, whatever the clocks of the writers say. */
  put(row: BookRow): Promise<void>
}

/** The book as a protected server reads it. Registrations from the time when the cluster was open can stay in it for hours. */
export function withoutUnproven(book: ServerBook): ServerBook {
  return {
    sign: (server, forMs) => book.sign(server, forMs),
    put: (row) => book.put(row),
    async read() {
      const content = await book.read()
      return {
        ...content,
        servers: content.servers.filter(({ facts, registered }) => !registered || facts.isProven),
      }
    },
  }
}

/** What an opened store has besides its sessions. */
export interface HasServerBook {
  readonly serverBook: ServerBook
}

/** Prefixes of the rows that describe a region. Their entries are not objects, so every version skips them when it lists servers. */
const DRAINED = 'drained '
const AUTHENTICATED = 'authenticated '
const OUTAGE = 'outage '
/** The entry of a drained region. One that was released stays, with another text. */
const YES = 'yes'
const NO = 'no'

/** One row of the table in which stores keep the book. */
export interface BookRow {
  readonly name: string
  readonly entry: string
}

export function rowOfServer({ name, ...rest }: SignedServer): BookRow {
  return { name, entry: JSON.stringify(rest) }
}

export function rowOfDrain(region: string, isDrained: boolean): BookRow {
  return { name: DRAINED + region, entry: isDrained ? YES : NO }
}

export function rowOfAuthenticated(region: string): BookRow {
  return { name: AUTHENTICATED + region, entry: YES }
}

export function rowOfOutage(region: string, outageMs: number): BookRow {
  return { name: OUTAGE + region, entry: String(outageMs) }
}

/** Rows that a later version wrote in another form are left out. */
export function contentOf(rows: readonly BookRow[]): BookContent {
  const sorted = rows.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const byRegion = (prefix: string) =>
    sorted
      .filter(({ name }) => name.startsWith(prefix))
      .map(({ name, entry }) => ({ region: name.slice(prefix.length), entry }))
  const flagged = (prefix: string) =>
    byRegion(prefix).flatMap(({ region, entry }) => (entry === YES ? region : []))
  return {
    servers: sorted.flatMap(serverIn),
    drainedRegions: flagged(DRAINED),
    authenticatedRegions: flagged(AUTHENTICATED),
    outagesMs: new Map(byRegion(OUTAGE).map(({ region, entry }) => [region, Number(entry) || 0])),
  }
}

function serverIn({ name, entry }: BookRow): SignedServer[] {
  const server = objectIn(entry) as Omit<SignedServer, 'name'>
  return isServerFacts(server.facts) ? [{ ...server, name }] : []
}

/** The facts of another server, from their JSON. Undefined if a later version writes them in another form. */
export function serverFactsIn(text: unknown): ServerFacts | undefined {
  const facts = typeof text === 'string' ? objectIn(text) : undefined
  return isServerFacts(facts) ? facts : undefined
}

function objectIn(text: string): object {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null ? value : {}
  } catch {
    return {}
  }
}

function isServerFacts(given: unknown): given is ServerFacts {
  const { role, region, instance, baseUrl, intervalMs, draining } = (given ?? {}) as Partial<ServerFacts>
  return (
    (role === 'main' || role === 'regional') &&
    [region, instance, baseUrl].every((text) => typeof text === 'string') &&
    typeof intervalMs === 'number' &&
    typeof draining === 'boolean'
  )
}
