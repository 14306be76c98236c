import { type CleanedEnv, makeExactValidator as validator, str } from 'envalid'
import { SCORE_WRITERS } from '../auth/score-access.ts'
import { LOG_LEVELS } from '../../base/logger-port.ts'
import { PLACEMENT_POLICY_NAMES } from '../regions/placement/policies.ts'
import { DEFAULT_INSTANCE, MAX_CAPACITY } from '../regions/region.ts'
import { SESSION_POLICIES } from '../sessions/session.ts'
import { CONSISTENCIES } from '../storage/cassandra/options.ts'
import * as parse from '../../platform/config/parsers.ts'
import { contactPoints, keyspace, replication } from './cassandra-parsers.ts'
import { hosts, instanceId, issuer, location, playerKey, regionName, webhookSecrets } from './parsers.ts'

// `npm run docs:reference` generates `.env.example` and docs/reference/settings.md from these envalid
// specs. If an optional variable has a fallback, end its `desc` with "Default: ...".

export const DEFAULT_DATA_DIR = './data'

const HOUR_SECONDS = 3600
const DAY_SECONDS = 24 * HOUR_SECONDS

// envalid's built-in validators are unsuitable: `num` reads "5m" as 5, `port` rejects 0, `bool` and `choices` are
// case-sensitive, and `url` accepts "localhost:8080".
const bool = validator(parse.booleanValue)
const host = validator(parse.host)
const url = validator(parse.serverUrl)
const integer = (min: number, max: number) => validator(parse.wholeNumber(min, max))
const oneOf = <const Name extends string>(names: readonly Name[]) => validator(parse.oneOf(names))
const seconds = (min: number, max: number, { allowZero = false } = {}) =>
  validator((value) => parse.seconds(min, max, allowZero)(value) / 1000)

const port = integer(0, parse.MAX_PORT)
const timeout = seconds(0.1, 300)
const heartbeatInterval = seconds(0.1, HOUR_SECONDS)
const failoverDelay = seconds(1, 7 * DAY_SECONDS, { allowZero: true })
const sessionTtl = seconds(1, 30 * DAY_SECONDS, { allowZero: true })
const storageWait = seconds(0.1, DAY_SECONDS)
const capacity = integer(1, MAX_CAPACITY)
const socketLimit = integer(1, 1_000_000)
const proxyCount = integer(0, 10)
const relocationRate = integer(1, 10_000)

const STORED_WITH_DATA =
  'This setting is saved in the store, and a server that is configured with a different value does not start. To change the stored value, run `gamemesh settings --apply`.'

const common = {
  HOST: host({ default: '0.0.0.0', desc: 'Address to listen on.' }),
  PORT: port({ default: 8080, desc: 'Port to listen on. Use 0 for any free port.' }),
  ALLOWED_HOSTS: validator(hosts)({
    default: undefined,
    desc: 'Comma-separated domain names that this server accepts in the Host header, such as `game.example,main.default.svc`. Other names get a 421 response. IP addresses, names without a dot, and the hosts in PUBLIC_URL and PLAYER_URL are always allowed.',
  }),
  REGION: validator(regionName)({
    default: undefined,
    desc: "Name of this server's region: 1 to 32 characters from `a-z`, `0-9` and `-`. The name `main` is reserved for the main server. Default: `main` on the main server; required on a regional server",
  }),
  IS_MAIN: bool({
    default: undefined,
    desc: 'Whether this is the main server: `true` or `false`. Default: `true` unless MAIN_SERVER_URL is set',
  }),
  INSTANCE_ID: validator(instanceId)({
    default: DEFAULT_INSTANCE,
    desc: 'Identifies this server when its region has more than one.',
  }),
  MESH_ADDRESS: validator(parse.peerAddress)({
    default: undefined,
    desc: "Address (`host:port`) where other servers reach this server over the mesh. Matchmaking needs the mesh, so set this variable if there is a firewall or NAT between servers. Default: HOST or this machine's first address, with any free port",
  }),
  FAILOVER_AFTER_SECONDS: failoverDelay({
    default: 300,
    desc: 'How long a region must be unavailable before its sessions relocate to other regions. Set it to 0 to turn off automatic failover. A session then relocates only when its player reconnects or sends another start request.',
  }),
  RELOCATIONS_PER_SECOND: relocationRate({
    default: 100,
    desc: 'Maximum number of sessions per second that this server relocates out of draining or unavailable regions.',
  }),
  MAX_WEBSOCKETS: socketLimit({
    default: 16_000,
    desc: "Maximum number of players' WebSockets on this server. Players beyond the limit connect to another server. Each WebSocket needs a file descriptor and about 60 KB of memory. A server runs on one core, so measure its load before you raise the limit.",
  }),
  REQUEST_TIMEOUT_SECONDS: timeout({
    default: undefined,
    desc: 'Time limit for handling a request, including forwarding. A move can wait longer. Default: CASSANDRA_TIMEOUT_SECONDS',
  }),
  SHUTDOWN_TIMEOUT_SECONDS: timeout({
    default: 10,
    desc: 'How long the server waits for in-flight requests and moves after SIGTERM or Ctrl-C.',
  }),
  PLAYER_KEY: validator(playerKey)({
    default: undefined,
    desc: "Key that verifies player tokens (JWT): either your login service's HS256 secret (or two, separated by a comma, during a rotation) or the `https://` URL of its public keys (JWKS). Setting it turns on authentication for the whole cluster. Default: no authentication",
  }),
  PLAYER_AUDIENCE: str({
    default: undefined,
    desc: 'Audience (`aud`) that player tokens must have. Required if PLAYER_KEY is a URL.',
  }),
  PLAYER_ISSUER: validator(issuer)({
    default: undefined,
    desc: 'Issuer (`iss`) that player tokens must have, compared exactly. Requires PLAYER_KEY. Default: any issuer',
  }),
  AUTH: oneOf(['required'])({
    default: undefined,
    desc: 'If set to `required`, the server does not start without PLAYER_KEY. Use it in production so that a typo cannot turn off authentication.',
  }),
  GUESTS: bool({
    default: false,
    desc: 'Whether anyone can get a player token without an account, from `POST /game/guests`. Requires a secret in PLAYER_KEY. A guest can evade bans and cooldowns; see docs/build/sessions.md.',
  }),
  TRUST_PROXY: proxyCount({
    default: 0,
    desc: "Number of proxies in front of this server that add to the `X-Forwarded-For` header. The limits on guests read the player's address from that header. If the number is too low, all guests share the limits of one address. If the number is too high, a player can forge an address.",
  }),
  SCORE_WRITERS: oneOf(SCORE_WRITERS)({
    default: 'players',
    desc: 'Who can write scores: `players` lets players write their own, and `servers` allows only game servers and operators. `servers` requires PLAYER_KEY. Use the same value on every server.',
  }),
  ACTIVE_SESSION_POLICY: oneOf(SESSION_POLICIES)({
    default: 'resume',
    desc: `What happens when a user with an active session starts another: \`resume\` returns the existing session, \`reject\` responds with 409, \`replace\` ends the existing session, and \`allow\` keeps both. ${STORED_WITH_DATA}`,
  }),
  SESSION_TTL_SECONDS: sessionTtl({
    default: 0,
    desc: `How long a session lasts without a heartbeat from the player. With 0, sessions never expire. ${STORED_WITH_DATA}`,
  }),
  SESSION_RETENTION_DAYS: validator(parse.decimal(0, 3650))({
    default: 0,
    desc: 'How many days an ended session is kept before it is deleted. With 0, sessions are kept forever. If servers have different values, the shortest period applies.',
  }),
  GAME_DIR: str({
    default: undefined,
    desc: 'Folder with your built browser game, which the server serves at `/` without authentication. Routes of the page, such as `/room/ABCD`, return its `index.html`. The console stays available at `/console`. Default: `/` shows the console',
  }),
  MATCH_QUEUES: str({
    default: undefined,
    desc: 'Path to the JSON file that defines the matchmaking queues, or to a folder that contains `queues.json` and its rules modules; see docs/build/matchmaking.md. Use the same file on every server. Default: matchmaking is off, except that the local cluster and Compose without its public file provide the queues `duel` and `cards`',
  }),
  MATCH_WEBHOOK_SECRET: validator(webhookSecrets)({
    default: undefined,
    desc: 'Secret that signs requests to your allocator and webhook receiver: at least 24 random bytes in base64, with an optional `whsec_` prefix. Use `new,old` during a rotation. Required if a queue has an allocator or a webhook.',
  }),
  LOG_LEVEL: oneOf(LOG_LEVELS)({
    default: 'info',
    desc: 'Minimum log level: `debug`, `info`, `warn` or `error`.',
  }),
  STORAGE: oneOf(['cassandra', 'embedded'])({
    default: 'cassandra',
    desc: 'Where sessions are stored: `cassandra`, or `embedded` (LMDB files, for servers on a single machine).',
  }),
}

const main = {
  PLACEMENT_POLICY: oneOf(PLACEMENT_POLICY_NAMES)({
    default: 'first',
    desc: "How to choose a region when the player has no preferred region or it is unavailable: `first` (by name), `round-robin`, `latency` or `geo` (nearest), `load` (least loaded), `history` (region of the player's last session), or `balanced` (weighs latency, load and history). The local cluster defaults to `balanced`, and Compose defaults to `latency`.",
  }),
  MAIN_ACCEPTS_SESSIONS: bool({
    default: true,
    desc: 'Whether the main server hosts a session itself when no region can accept it.',
  }),
}

const regional = {
  MAIN_SERVER_URL: url({
    default: undefined,
    desc: 'URL of the main server. Default: none; required on a regional server',
  }),
  PUBLIC_URL: url({
    default: undefined,
    desc: 'URL where the other servers reach this server. Default: HOST if it is a specific address, `http://localhost:PORT` if the main server is on this machine, and otherwise the local address used to connect to the main server',
  }),
  PLAYER_URL: url({
    default: undefined,
    desc: 'URL where players reach this server, such as `https://eu.game.example`. The client starts sessions directly in the nearest region that sets this variable. Default: players connect through the main server',
  }),
  REGISTER_INTERVAL_SECONDS: heartbeatInterval({
    default: 30,
    desc: 'Interval between heartbeats to the main server. A server that misses three heartbeats is marked unavailable.',
  }),
  REGION_CAPACITY: capacity({
    default: undefined,
    desc: "Number of active sessions that this server adds to its region's capacity. When the region is full, the main server places sessions elsewhere. Default: no limit",
  }),
  REGION_LOCATION: validator(location)({
    default: undefined,
    desc: 'Latitude and longitude of the region, such as `50.1,8.7`. Used by the `latency`, `geo` and `balanced` policies. Default: unknown',
  }),
}

const embedded = {
  STORAGE_WAIT_SECONDS: storageWait({
    default: 15,
    desc: 'How long a starting server waits for Cassandra to accept connections and have a quorum. After that, it exits with an error.',
  }),
  DATA_DIR: str({
    default: DEFAULT_DATA_DIR,
    desc: 'Directory of the embedded store, shared by all servers on the machine.',
  }),
}

const cassandra = {
  CASSANDRA_HOSTS: validator(contactPoints)({
    default: ['localhost:9042'],
    desc: 'Comma-separated contact points. The port defaults to 9042.',
  }),
  CASSANDRA_KEYSPACE: validator(keyspace)({
    default: 'game_backend',
    desc: 'Keyspace name. The server creates the keyspace and its tables if they do not exist.',
  }),
  CASSANDRA_USERNAME: str({ default: undefined, desc: 'Username, if Cassandra requires authentication.' }),
  CASSANDRA_PASSWORD: str({
    default: undefined,
    desc: 'Password for CASSANDRA_USERNAME. It is never logged.',
  }),
  CASSANDRA_CONSISTENCY: oneOf(CONSISTENCIES)({
    default: 'QUORUM',
    desc: `Consistency level for reads and writes: ${CONSISTENCIES.join(', ')}. Levels below \`LOCAL_QUORUM\` apply only to lookups by session ID. Writes always use at least \`LOCAL_QUORUM\`, so that an acknowledged session is never lost. A server does not start if the keyspace cannot meet the level with every node up: \`TWO\` and \`THREE\` need that many replicas, and \`EACH_QUORUM\` needs \`NetworkTopologyStrategy\`.`,
  }),
  CASSANDRA_TIMEOUT_SECONDS: timeout({ default: 5, desc: 'Time limit for one query.' }),
  CASSANDRA_LOCAL_DC: str({
    default: undefined,
    desc: 'Data center to query first. Default: the data center of the first host that responds',
  }),
  CASSANDRA_REPLICATION: validator(replication)({
    default: { class: 'SimpleStrategy', replication_factor: 1 },
    example: 'SimpleStrategy:1',
    desc: 'Replication for a new keyspace: `SimpleStrategy:3`, `NetworkTopologyStrategy:eu=3,us=3,asia=3` or a CQL map. Surviving the loss of a site takes three data centers; see docs/operate/multi-site.md.',
  }),
  CASSANDRA_REGION_TABLE: bool({
    default: false,
    desc: 'Whether servers also write `sessions_by_region_and_user` for your own queries. The first server stores this choice in the keyspace, and a server with a different value does not start.',
  }),
  CASSANDRA_SERIAL_CONSISTENCY: oneOf(['SERIAL', 'LOCAL_SERIAL'])({
    default: 'SERIAL',
    desc: 'Consistency level for conditional writes: `SERIAL`, or `LOCAL_SERIAL` if the keyspace is in a single data center.',
  }),
  CASSANDRA_SERIAL_SINGLE_DC: bool({
    default: false,
    desc: 'Allows `LOCAL_SERIAL` with multiple data centers. Set it to `true` only if all servers write through the same data center; otherwise a user can end up with two active sessions.',
  }),
  CASSANDRA_TLS: bool({ default: false, desc: 'Whether to connect over TLS and verify host certificates.' }),
  CASSANDRA_TLS_CA_FILE: str({
    default: undefined,
    desc: "PEM file with the certificate authorities that signed the host certificates. Default: Node's built-in certificate authorities",
  }),
  CASSANDRA_TLS_CERT_FILE: str({
    default: undefined,
    desc: 'PEM file with the client certificate, if Cassandra requires one.',
  }),
  CASSANDRA_TLS_KEY_FILE: str({
    default: undefined,
    desc: 'PEM file with the private key of the client certificate.',
  }),
  CASSANDRA_TLS_SERVER_NAME: host({
    default: undefined,
    desc: 'Name that host certificates must match. Default: the host being connected to',
  }),
}

/** The variables, grouped by the role or store that they apply to. */
export const variableGroups = { common, main, regional, embedded, cassandra }

export const variables = { ...common, ...main, ...regional, ...embedded, ...cassandra }

export type VariableName = keyof typeof variables
export type CleanEnv = Pick<CleanedEnv<typeof variables>, VariableName>

/** The values of these variables are never printed, and their whitespace is not trimmed. */
export const SECRET_VARIABLES: ReadonlySet<string> = new Set<VariableName>([
  'PLAYER_KEY',
  'MATCH_WEBHOOK_SECRET',
  'CASSANDRA_PASSWORD',
])
