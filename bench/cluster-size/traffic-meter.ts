import { decodeFrame } from '../../src/mesh/wire/frame.ts'
import type { Entry, Message, Request } from '../../src/mesh/wire/messages.ts'

export const KINDS = [
  'Membership and digests',
  'Pings',
  'Descriptors',
  'Session events',
  'Ticket events',
  'Tickets for the matcher',
  'Match rows',
  'Scores',
  'Watch registrations',
  'Floors of the top',
  'Other',
] as const
type Kind = (typeof KINDS)[number]

/** The kind and size of each payload in a frame. */
type Contents = readonly (readonly [Kind, number])[]

/** By the name of a topic, of a score event's type, or of a list in a message. */
const KIND_BY_NAME: Readonly<Record<string, Kind>> = {
  ping: 'Pings',
  sessions: 'Session events',
  relocations: 'Session events',
  tickets: 'Ticket events',
  versions: 'Ticket events',
  offers: 'Tickets for the matcher',
  rows: 'Match rows',
  score: 'Scores',
  writer: 'Watch registrations',
  watcher: 'Watch registrations',
  route: 'Watch registrations',
  floor: 'Floors of the top',
}

/** Adds up the mesh frames that servers receive. A frame's payloads share its overhead and its acknowledgment. */
export class TrafficMeter {
  readonly bytesByKind = new Map<Kind, number>()
  readonly bytesByServer = new Map<string, number>()
  readonly #openRequests = new Map<string, Contents>()

  record(from: string, to: string, frame: Uint8Array): void {
    const decoded = decodeFrame(frame)
    if (!decoded.ok) throw new Error(`${from} sent an invalid frame: ${decoded.reason}`)

    const contents = this.#contentsOf(from, to, decoded.message)
    const payloadBytes = contents.reduce((sum, [, bytes]) => sum + bytes, 0)
    if (contents.length === 0) add(this.bytesByKind, 'Other', frame.length)
    for (const [kind, bytes] of contents) add(this.bytesByKind, kind, (frame.length * bytes) / payloadBytes)
    add(this.bytesByServer, to, frame.length)
  }

  #contentsOf(from: string, to: string, message: Message): Contents {
    if (message.type === 'request') {
      const contents = requestContents(message)
      this.#openRequests.set(`${from} ${message.id}`, contents)
      return contents
    }

    if (message.type === 'reply') {
      const contents = this.#openRequests.get(`${to} ${message.id}`) ?? []
      this.#openRequests.delete(`${to} ${message.id}`)
      return contents
    }

    const entries = 'pieces' in message ? message.pieces.flatMap((piece) => piece.entries) : []
    return entries.length > 0 ? entries.flatMap(entryContents) : [['Membership and digests', 1]]
  }
}

function requestContents({ name, bytes }: Request): Contents {
  if (name === 'matches') return listContents(bytes)
  if (name !== 'scores') return [[kindOf(name), 1]]

  const { events }: { events: { type: string }[] } = JSON.parse(Buffer.from(bytes).toString())
  return events.map((event) => [kindOf(event.type), JSON.stringify(event).length])
}

function entryContents({ kind, bytes }: Entry): Contents {
  return kind === 'event' ? listContents(bytes) : [['Descriptors', bytes.length]]
}

function listContents(bytes: Uint8Array): Contents {
  const lists: Record<string, unknown[]> = JSON.parse(Buffer.from(bytes).toString())
  return Object.entries(lists)
    .filter(([, list]) => list.length > 0)
    .map(([name, list]) => [kindOf(name), JSON.stringify(list).length])
}

function kindOf(name: string): Kind {
  return KIND_BY_NAME[name] ?? 'Other'
}

function add<K>(totals: Map<K, number>, key: K, bytes: number): void {
  totals.set(key, (totals.get(key) ?? 0) + bytes)
}
