import { LOG_LEVELS } from '../../base/logger-port.ts'
import { PLACEMENT_POLICY_NAMES } from '../regions/placement/policies.ts'
import { contactPoints, keyspace, replication } from './cassandra-values.ts'
import { DEFAULT_INSTANCE, MAX_CAPACITY } from '../regions/region.ts'
import {
  MAX_PORT,
  host,
  hosts,
  instanceId,
  location,
  oneOf,
  peerAddress,
  playerKey,
  regionName,
  regionToken,
  seconds,
  serverUrl,
  text,
  trueOrFalse,
  whole,
} from '../../platform/config/parsers.ts'
import { SESSION_POLICIES } from '../sessions/session.ts'
import { CONSISTENCIES } from '../storage/cassandra/options.ts'
import type { Setting, SettingValues } from '../../platform/config/settings.ts'

const STORAGES = ['cassandra', 'embedded'] as const
const SHORTEST_TIME_S = 0.1
const LONGEST_INTERVAL_S = 3600
const LONGEST_TIMEOUT_S = 300
const SHORTEST_TTL_S = 1
const SHORTEST_FAILOVER_S = 1
const LONGEST_FAILOVER_S = 7 * 24 * 3600
const MAX_MOVES_PER_SECOND = 10_000
const LONGEST_TTL_S = 30 * 24 * 3600

/** A variable of the environment. `scripts/config-docs.ru.ts` has `about` and `whenUnset` in Russian. */
export interface Variable extends Setting {
  /** The servers that read it. */
  readonly scope: 'every' | 'main' | 'regional' | 'embedded' | 'cassandra'
  /** What happens without the variable, if there is no default value. */
  readonly whenUnset?: string
}

/**
 * Every variable that a server reads, in the order of the documentation. Validation, `.env.example` and the tables of
 * `docs/configuration*.md` are made from this table (`npm run docs:config` writes them).
 */
export const variables = {
  HOST: { scope: 'every', parse: host, default: '0.0.0.0', about: 'Address to listen on' },
  PORT: {
    scope: 'every',
    parse: whole(0, MAX_PORT),
    default: '8080',
    about: 'Port to listen on (0: any free one)',
  },
  ALLOWED_HOSTS: {
    scope: 'every',
    parse: hosts,
    about:
      'Names with a dot by which this server is called, separated by commas: `game.example,main.default.svc`; requests for other names are refused (421). Addresses, names without a dot and the hosts of PUBLIC_URL and PLAYER_URL always work',
  },
  REGION: {
    scope: 'every',
    parse: regionName,
    whenUnset: '`main` on main; required on a regional server',
    about: "Name of this server's region: 1-32 of `a-z`, `0-9`, `-`; `main` is kept for main",
  },
  IS_MAIN: {
    scope: 'every',
    parse: trueOrFalse,
    whenUnset: '`true` when MAIN_SERVER_URL is unset, else `false`',
    about: 'Whether this is the main server: `true` or `false`',
  },
  INSTANCE_ID: {
    scope: 'every',
    parse: instanceId,
    default: DEFAULT_INSTANCE,
    about: 'Tells several servers of one region apart',
  },
  PLACEMENT_POLICY: {
    scope: 'main',
    parse: oneOf(PLACEMENT_POLICY_NAMES),
    default: 'first',
    about:
      'Where a start goes whose preferred region is absent or unavailable: `first` available region by name, `round-robin`, the nearest by `latency` or `geo`, the emptiest by `load`, that of the last session by `history`, or `balanced`, which weighs all of these',
  },
  MAIN_ACCEPTS_SESSIONS: {
    scope: 'main',
    parse: trueOrFalse,
    default: 'true',
    about: 'Whether main runs a session itself when no region can take it',
  },
  MAIN_SERVER_URL: {
    scope: 'regional',
    parse: serverUrl,
    whenUnset: 'none; required on a regional server',
    about: 'Address of the main server',
  },
  PUBLIC_URL: {
    scope: 'regional',
    parse: serverUrl,
    whenUnset:
      'that of HOST if it is a single address, else `http://localhost:PORT` when main is on this machine, else the address that reaches main',
    about: 'Address under which main reaches this server',
  },
  PLAYER_URL: {
    scope: 'regional',
    parse: serverUrl,
    whenUnset: 'players reach the region through main only',
    about: 'Address under which players reach this server, such as `https://eu.game.example`',
  },
  REGISTER_INTERVAL_SECONDS: {
    scope: 'regional',
    parse: seconds(SHORTEST_TIME_S, LONGEST_INTERVAL_S),
    default: '30',
    about: 'Time between two registrations (heartbeats); three missed ones make the region unavailable',
  },
  REGION_CAPACITY: {
    scope: 'regional',
    parse: whole(1, MAX_CAPACITY),
    whenUnset: 'no limit',
    about:
      'Active sessions that this server takes. The capacities of a region add up; once they are used up, main places sessions elsewhere',
  },
  REGION_LOCATION: {
    scope: 'regional',
    parse: location,
    whenUnset: 'unknown',
    about:
      'Where the region is, as latitude and longitude: `50.1,8.7`. The policies `latency`, `geo` and `balanced` use it',
  },
  MESH_ADDRESS: {
    scope: 'every',
    parse: peerAddress,
    whenUnset: 'HOST, or the first address of this machine, and any free port',
    about:
      'Address (`host:port`) at which the other servers reach this one in the mesh, by which they notice failures at once; needed only if a firewall or NAT lies between them',
  },
  FAILOVER_AFTER_SECONDS: {
    scope: 'every',
    parse: seconds(SHORTEST_FAILOVER_S, LONGEST_FAILOVER_S, true),
    default: '300',
    about:
      'When all servers of a region have been away for so long, its sessions move to other regions; 0: only when their players start again',
  },
  MOVES_PER_SECOND: {
    scope: 'every',
    parse: whole(1, MAX_MOVES_PER_SECOND),
    default: '100',
    about: 'Sessions that this server moves out of drained and failed regions in a second, at most',
  },
  REQUEST_TIMEOUT_SECONDS: {
    scope: 'every',
    parse: seconds(SHORTEST_TIME_S, LONGEST_TIMEOUT_S),
    whenUnset: 'CASSANDRA_TIMEOUT_SECONDS',
    about: 'Time within which every request is answered, forwarding included',
  },
  SHUTDOWN_TIMEOUT_SECONDS: {
    scope: 'every',
    parse: seconds(SHORTEST_TIME_S, LONGEST_TIMEOUT_S),
    default: '10',
    about: 'Time that a stop (SIGTERM, Ctrl-C) may take to finish what is under way',
  },
  PLAYER_KEY: {
    scope: 'every',
    parse: playerKey,
    secret: true,
    whenUnset: 'the server is open to everyone who reaches it',
    about:
      "How players' tokens (JWT) are checked: the secret that your login service signs them with (HS256; `new,old` while you change it), or the `https://` address of its public keys (JWKS). Protects the whole cluster",
  },
  REGION_TOKEN: {
    scope: 'regional',
    parse: regionToken,
    secret: true,
    whenUnset: 'the server shares its store with main',
    about:
      'Needed by a region with a store of its own: the text that `gamemesh token --region NAME` prints at main',
  },
  PLAYER_AUDIENCE: {
    scope: 'every',
    parse: text,
    about: "Audience (`aud`) that players' tokens must have; required if PLAYER_KEY is an address",
  },
  AUTH: {
    scope: 'every',
    parse: oneOf(['required']),
    about:
      '`required`: the server does not start without PLAYER_KEY. Set it in production, against typing errors',
  },
  ACTIVE_SESSION_POLICY: {
    scope: 'every',
    parse: oneOf(SESSION_POLICIES),
    default: 'resume',
    about:
      'A start of a user who has an active session: `resume` gives that session, `reject` refuses (409), `replace` ends the old one, `allow` lets users have several; kept with the data; a server with other rules does not start and prints the command that changes them',
  },
  SESSION_TTL_SECONDS: {
    scope: 'every',
    parse: seconds(SHORTEST_TTL_S, LONGEST_TTL_S, true),
    default: '0',
    about:
      'Time without a heartbeat of the player after which a session expires; 0: sessions end only by an exit; kept with the data; a server with other rules does not start and prints the command that changes them',
  },
  LOG_LEVEL: {
    scope: 'every',
    parse: oneOf(LOG_LEVELS),
    default: 'info',
    about: 'Least severe log lines that are written: `debug`, `info`, `warn` or `error`',
  },
  STORAGE: {
    scope: 'every',
    parse: oneOf(STORAGES),
    default: 'cassandra',
    about: 'Where sessions are kept: `cassandra`, or `embedded` (LMDB files, for the servers of one machine)',
  },
  DATA_DIR: {
    scope: 'embedded',
    parse: text,
    default: './data',
    about: 'Folder of the embedded store; the servers of one machine share it',
  },
  CASSANDRA_HOSTS: {
    scope: 'cassandra',
    parse: contactPoints,
    default: 'localhost:9042',
    about: 'Hosts to connect to first, separated by commas; port 9042 may be left out',
  },
  CASSANDRA_KEYSPACE: {
    scope: 'cassandra',
    parse: keyspace,
    default: 'game_backend',
    about: 'Keyspace; created with its tables when it does not exist',
  },
  CASSANDRA_USERNAME: { scope: 'cassandra', parse: text, about: 'User name, if Cassandra asks for one' },
  CASSANDRA_PASSWORD: {
    scope: 'cassandra',
    parse: text,
    secret: true,
    about: 'Password of that user; never logged',
  },
  CASSANDRA_CONSISTENCY: {
    scope: 'cassandra',
    parse: oneOf(CONSISTENCIES),
    default: 'QUORUM',
    about: `Consistency of reads and writes: ${CONSISTENCIES.join(', ')}. Below \`LOCAL_QUORUM\` it counts for look-ups by session id only; everything else then uses \`LOCAL_QUORUM\` or more, so that no answered session is lost`,
  },
  CASSANDRA_TIMEOUT_SECONDS: {
    scope: 'cassandra',
    parse: seconds(SHORTEST_TIME_S, LONGEST_TIMEOUT_S),
    default: '5',
    about: 'Time that one query may take',
  },
  CASSANDRA_LOCAL_DC: {
    scope: 'cassandra',
    parse: text,
    whenUnset: 'that of the first host that answers',
    about: 'Data centre that is asked first',
  },
  CASSANDRA_REPLICATION: {
    scope: 'cassandra',
    parse: replication,
    default: 'SimpleStrategy:1',
    about:
      'Replication of a keyspace that is created: `SimpleStrategy:3`, `NetworkTopologyStrategy:eu=3,us=3` or the CQL map',
  },
  CASSANDRA_SERIAL_CONSISTENCY: {
    scope: 'cassandra',
    parse: oneOf(['SERIAL', 'LOCAL_SERIAL']),
    default: 'SERIAL',
    about:
      'Consistency of conditional writes: `SERIAL`, or `LOCAL_SERIAL` when the keyspace is in one data centre only',
  },
  CASSANDRA_SERIAL_SINGLE_DC: {
    scope: 'cassandra',
    parse: trueOrFalse,
    default: 'false',
    about:
      '`true` allows `LOCAL_SERIAL` with several data centres: you vouch that servers write through one only, else users get two active sessions',
  },
  CASSANDRA_TLS: {
    scope: 'cassandra',
    parse: trueOrFalse,
    default: 'false',
    about: "Connect by TLS; the hosts' certificates are verified",
  },
  CASSANDRA_TLS_CA_FILE: {
    scope: 'cassandra',
    parse: text,
    whenUnset: "Node's own certificate authorities",
    about: "PEM file of the authorities that signed the hosts' certificates",
  },
  CASSANDRA_TLS_CERT_FILE: {
    scope: 'cassandra',
    parse: text,
    about: "PEM file of this server's certificate, if Cassandra asks for one",
  },
  CASSANDRA_TLS_KEY_FILE: {
    scope: 'cassandra',
    parse: text,
    about: 'PEM file of the key of that certificate',
  },
  CASSANDRA_TLS_SERVER_NAME: {
    scope: 'cassandra',
    parse: host,
    whenUnset: 'the host that is connected to',
    about: "Name that the hosts' certificates must hold",
  },
} satisfies Readonly<Record<string, Variable>>

export type Values = SettingValues<typeof variables>
export type VariableName = keyof typeof variables
