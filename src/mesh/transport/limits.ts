/** Bounds of a TCP transport. They keep a hostile or faulty peer from exhausting the resources of the others. */
export const DEFAULT_TCP_LIMITS = {
  /** Queued frames and bytes per peer. */
  maxQueuedFrames: 1_024,
  maxQueuedBytes: 4 * 1024 * 1024,
  /** Peers with a link, a queue or a recent failure. */
  maxPeers: 4_096,
  /** Accepted connections in total, per remote IP address, and per address without a hello so far. */
  maxIncoming: 1_024,
  maxIncomingPerIp: 256,
  maxUnknownPerIp: 64,
  /** From dialling to the connection (TLS included), and from there to the peer's hello. */
  connectTimeoutMs: 3_000,
  helloTimeoutMs: 3_000,
  /** A link without traffic for this long is closed, unless one end cannot be dialled. */
  idleTimeoutMs: 300_000,
  /** A link whose peer reads nothing for this long is closed. */
  writeStallMs: 10_000,
  /** Rate limits of incoming data per link. Above them the link is not read for a while. */
  bytesInPerSecond: 16 * 1024 * 1024,
  bytesInBurst: 4 * 1024 * 1024,
  framesInPerSecond: 10_000,
  framesInBurst: 4_000,
  /** How long a node that cannot be dialled tries to reopen a lost link. */
  reopenForMs: 600_000,
}

export type TcpLimits = Readonly<typeof DEFAULT_TCP_LIMITS>

/** Silence after which the operating system probes a connection, which also keeps its entry in NAT tables. */
export const TCP_KEEP_ALIVE_MS = 15_000

/** How long the peer may take to close its side after this node has closed its own. */
export const LINGER_MS = 2_000
