import { spawn } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import cassandra from 'cassandra-driver'
import { operator } from '../cassandra/operator.ts'
import type { CassandraCluster, ClusterNode, ClusterRequest } from '../cassandra/cluster.ts'
import { ownCassandra, TEST_FOLDER } from '../cassandra/own.ts'
import { waitForRegions } from '../cluster.ts'
import { eventually } from '../eventually.ts'
import { freePorts } from '../ports.ts'
import { ENTRY, type Env, ServerProcess } from '../server-process.ts'
import { addressOf, type Site, SITES } from './addresses.ts'
import { Network } from './network.ts'
import { atAddress } from './site-process.ts'

/** Each site has a regional server with the site's name. Main runs in eu. */
export const SERVERS = ['main', ...SITES] as const
export type ServerName = (typeof SERVERS)[number]

export type RigOptions = Pick<ClusterRequest, 'neverKilled'>

const READ_FROM_THREE_REPLICAS =
  "SELECT * FROM system_distributed.view_build_status WHERE keyspace_name = 'none' AND view_name = 'none'"

/**
 * The settings that docs/operate/multi-site.md recommends, and Cassandra's default snitch behavior, which prefers the
 * nearest replica.
 */
const NODE_SETTINGS = {
  paxos_state_purging: 'repaired',
  inter_dc_tcp_nodelay: 'true',
  dynamic_snitch: 'true',
}

/** Every site uses the same ports, as offsets from the first. A server's mesh port follows its HTTP port. */
const PORTS = { native: 0, storage: 1, regional: 2, main: 4 }
const PORT_COUNT = 6

/**
 * Three sites on one machine, each with a Cassandra data center of one node and a regional server.
 * All traffic between the sites passes through `network`.
 * Connections from the process that owns the rig are direct: they are neither delayed nor cut.
 */
export class Rig {
  readonly network = new Network()
  /** Holds the logs of all processes and Cassandra's data. */
  readonly folder: string
  readonly #firstPort: number
  readonly #servers = new Map<ServerName, ServerProcess>()
  readonly #killed = new Set<Site>()
  #cluster: CassandraCluster | undefined
  #env: Env = {}

  /** Starts Cassandra without delays, because creating a schema takes many round trips. It starts no servers. */
  static async start(options: RigOptions = {}): Promise<Rig> {
    const hosts = SITES.flatMap((site) => [addressOf(site), addressOf(site, 'proxy')])
    const firstPort = await freePorts(PORT_COUNT, hosts)
    const rig = new Rig(
      await mkdtemp(join(process.env[TEST_FOLDER] ?? tmpdir(), 'gamemesh-sites-')),
      firstPort,
    )
    removeOnExit(rig.folder)
    try {
      await rig.#startCassandra(options)
      return rig
    } catch (error) {
      await rig.stop()
      throw error
    }
  }

  private constructor(folder: string, firstPort: number) {
    this.folder = folder
    this.#firstPort = firstPort
  }

  url(name: ServerName): string {
    return `http://${addressOf(siteOf(name))}:${this.#httpPort(name)}`
  }

  node(site: Site): ClusterNode {
    const node = this.#cluster?.nodes[SITES.indexOf(site)]
    if (!node) throw new Error('Cassandra has not been started')
    return node
  }

  /**
   * Replaces all servers with new ones, and waits until main lists every region. `env` overrides the rig's settings.
   */
  async startServers(env: Env = {}): Promise<void> {
    await this.stopServers()
    this.#env = env
    // Main starts alone, so that only one server creates the schema.
    await this.startServer('main')
    await Promise.all(SITES.map((site) => this.startServer(site)))
    await this.#waitForRegions()
  }

  /** Starts or restarts one server, and waits until it is ready. */
  async startServer(name: ServerName): Promise<void> {
    await this.#servers.get(name)?.kill()
    const options = await atAddress(addressOf(siteOf(name), 'server'), {
      name,
      folder: this.folder,
      args: [ENTRY, 'start'],
      env: { ...this.#defaultEnv(name), ...this.#env },
    })
    // Retries, as a supervisor would, because a server exits if one of its first queries times out.
    await eventually(`${name} has started`, async () => {
      const server = new ServerProcess(options)
      this.#servers.set(name, server)
      await server.waitUntilReady()
      return true
    })
  }

  async stopServers(): Promise<void> {
    await Promise.all([...this.#servers.values()].map((server) => server.kill()))
    this.#servers.clear()
  }

  /** Sends SIGKILL to the site's servers and its Cassandra node. */
  async kill(site: Site): Promise<void> {
    this.#killed.add(site)
    await Promise.all([this.node(site).kill(), ...this.#serversAt(site).map((server) => server.kill())])
  }

  /** Sends SIGSTOP to the site's servers and its Cassandra node. Their connections stay open. */
  freeze(site: Site): void {
    this.node(site).pause()
    for (const server of this.#serversAt(site)) server.freeze()
  }

  cutOff(site: Site): void {
    this.network.cutOff(site)
  }

  /** Undoes `kill`, `freeze` and `cutOff`, and waits until every running server is ready and lists all regions. */
  async heal(): Promise<void> {
    this.network.heal()
    for (const site of SITES) this.node(site).resume()
    for (const server of this.#servers.values()) server.resume()
    await Promise.all([...this.#killed].map((site) => this.node(site).start()))
    this.#killed.clear()
    await this.#waitForNodes()
    const killed = [...this.#servers].filter(([, server]) => !server.isRunning)
    await Promise.all(killed.map(([name]) => this.startServer(name)))
    await this.#waitForRegions()
  }

  async stop(): Promise<void> {
    await this.stopServers()
    await this.#cluster?.stop()
    this.network.close()
    await rm(this.folder, { recursive: true, force: true })
  }

  async #startCassandra(options: RigOptions): Promise<void> {
    for (const site of SITES)
      for (let offset = 0; offset < PORT_COUNT; offset++)
        await this.network.expose(site, this.#firstPort + offset)
    this.#cluster = await ownCassandra({
      nodes: SITES.length,
      locateNode: (index) => ({ dataCenter: SITES[index] ?? '', rack: 'r1' }),
      addresses: {
        hosts: SITES.map((site) => addressOf(site)),
        broadcastHosts: SITES.map((site) => addressOf(site, 'proxy')),
        nativePort: this.#firstPort + PORTS.native,
        storagePort: this.#firstPort + PORTS.storage,
        jmxPort: 0,
      },
      ...options,
      settings: NODE_SETTINGS,
      folder: this.folder,
    })
    await this.#waitForNodes()
  }

  /** A read at ALL succeeds only if its coordinator considers every node to be up. */
  async #waitForNodes(): Promise<void> {
    const client = await operator(SITES.map((site) => this.node(site).host))
    try {
      for (const host of client.hosts.values())
        await eventually(`Cassandra in ${host.datacenter} reaches every site`, () =>
          client.execute(READ_FROM_THREE_REPLICAS, [], {
            host,
            consistency: cassandra.types.consistencies.all,
          }),
        )
    } finally {
      await client.shutdown()
    }
  }

  #defaultEnv(name: ServerName): Env {
    const site = siteOf(name)
    const port = this.#httpPort(name)
    const url = this.url(name)
    return {
      HOST: addressOf(site),
      PORT: String(port),
      MESH_ADDRESS: `${addressOf(site)}:${port + 1}`,
      CASSANDRA_HOSTS: this.node(site).host,
      CASSANDRA_LOCAL_DC: site,
      CASSANDRA_REPLICATION: 'NetworkTopologyStrategy:eu=1,us=1,asia=1',
      CASSANDRA_CONSISTENCY: 'LOCAL_QUORUM',
      SESSION_TTL_SECONDS: '3600',
      ...(name === 'main'
        ? { PLACEMENT_POLICY: 'latency' }
        : { REGION: name, MAIN_SERVER_URL: this.url('main'), PUBLIC_URL: url, PLAYER_URL: url }),
    }
  }

  #httpPort(name: ServerName): number {
    return this.#firstPort + (name === 'main' ? PORTS.main : PORTS.regional)
  }

  #serversAt(site: Site): ServerProcess[] {
    return [...this.#servers].filter(([name]) => siteOf(name) === site).map(([, server]) => server)
  }

  async #waitForRegions(): Promise<void> {
    for (const server of this.#servers.values()) {
      await server.waitUntilReady()
      await waitForRegions(server.url, SITES)
    }
  }
}

function siteOf(name: ServerName): Site {
  return name === 'main' ? 'eu' : name
}

/**
 * Works even after SIGKILL: the shell's input closes when this process dies, and the pause lets Cassandra die first.
 */
function removeOnExit(folder: string): void {
  const script = 'read _; [ ! -d "$0" ] || { sleep 1; rm -rf "$0"; }'
  spawn('sh', ['-c', script, folder], { detached: true, stdio: ['pipe', 'ignore', 'ignore'] }).unref()
}
