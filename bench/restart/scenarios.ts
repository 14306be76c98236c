export interface Scenario {
  readonly title: string
  readonly players: number
  /** A freeze hits one region, which never recovers. The other faults hit every server, and a restart follows. */
  readonly fault: 'kill' | 'deploy' | 'freeze'
  /** The default is one Gamemesh server on the embedded store. */
  readonly setup?: 'caddy' | 'embedded-regions' | 'cassandra-regions' | 'bare-ws'
  /** The players are guests who share one address. By default, each has an account and an address. */
  readonly hasGuests?: boolean
  /** The share of a core that the server gets once it listens again. */
  readonly cpuShare?: number
  /** How long the restarted server leaves every connection in its accept queue. */
  readonly acceptDelayMs?: number
  /** In addition, no scenario may lose a turn or a move. */
  readonly targets: {
    readonly seconds?: number
    /** Like `seconds`, but a regression limit. */
    readonly regressionSeconds?: number
    readonly connectionsPerPlayer?: number
    readonly overchargeSeconds?: number
    readonly warnings?: number
  }
}

export const SCENARIOS = {
  kill: {
    title: 'The server is killed',
    players: 3_000,
    fault: 'kill',
    targets: { regressionSeconds: 16, connectionsPerPlayer: 2.2 },
  },
  deploy: {
    title: 'A new version is deployed',
    players: 3_000,
    fault: 'deploy',
    targets: { regressionSeconds: 16, connectionsPerPlayer: 2.2, warnings: 100 },
  },
  large: {
    title: 'A larger server is killed',
    players: 4_000,
    fault: 'kill',
    targets: { regressionSeconds: 22, connectionsPerPlayer: 2.2 },
  },
  starved: {
    title: 'The server restarts on 15% of a core',
    players: 200,
    fault: 'kill',
    cpuShare: 0.15,
    targets: { regressionSeconds: 20, connectionsPerPlayer: 2.2 },
  },
  'old-client': {
    title: 'The players have an older client',
    players: 2_400,
    fault: 'kill',
    targets: { regressionSeconds: 35 },
  },
  caddy: {
    title: 'A new version is deployed behind Caddy',
    // A TLS handshake costs the generator more than it costs Caddy.
    players: 500,
    fault: 'deploy',
    setup: 'caddy',
    targets: {},
  },
  guests: {
    title: 'The players are guests at one address',
    players: 200,
    fault: 'kill',
    hasGuests: true,
    targets: { connectionsPerPlayer: 2.2 },
  },
  frozen: {
    title: 'Half of the players leave a frozen region',
    players: 400,
    fault: 'freeze',
    setup: 'embedded-regions',
    targets: { seconds: 3 },
  },
  ws: {
    title: 'A bare ws server is killed',
    players: 3_000,
    fault: 'kill',
    setup: 'bare-ws',
    targets: {},
  },
  cassandra: {
    title: 'All three regions are killed on Cassandra',
    players: 200,
    fault: 'kill',
    setup: 'cassandra-regions',
    targets: { overchargeSeconds: 3 },
  },
} satisfies Record<string, Scenario>

export type ScenarioName = keyof typeof SCENARIOS
