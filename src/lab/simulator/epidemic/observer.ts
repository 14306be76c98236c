/** update: content, pushed or in answer to a digest; ping: a digest; ack: an answer without content; broadcast: an origin's first sends. */
export type MessageType = 'ping' | 'ack' | 'update' | 'broadcast'

/** The id of a message that is about all broadcasts at once: a digest, or an answer to one. */
export const ABOUT_ALL = -1

export interface EpidemicObserver {
  /** Every send, at the moment of sending. `hops`: those of the content on its arrival; 0 where there is none. */
  message?(
    atMs: number,
    from: number,
    to: number,
    broadcast: number,
    type: MessageType,
    hops: number,
    dropped: boolean,
    /** When it will arrive; without meaning if it is dropped. */
    arrivesMs: number,
    /** The broadcasts that it carries, where these are several: then `broadcast` is `ABOUT_ALL`. */
    carried: readonly number[],
  ): void
  /** A node got a broadcast for the first time. The origin gets its own from itself, with 0 hops. */
  delivery?(atMs: number, node: number, from: number, broadcast: number, hops: number): void
  /** A node went down (false) or came up (true). */
  membership?(atMs: number, node: number, up: boolean): void
}
