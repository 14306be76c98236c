import cassandra from 'cassandra-driver'
import type { Runtime } from '../../../../base/runtime-port.ts'
import { closeOnlySilentConnections } from './frozen-nodes.ts'

const { policies, types } = cassandra

const STABLE_HOSTS_MS = 30_000

/** The driver expects null on success, but its type definitions require an `Error`. */
const NO_ERROR = null as unknown as Error

/**
 * Tries the row's replicas in the local data center first, then the other local hosts, then remote hosts.
 *
 * The driver's built-in policies do not fit. The default policy never fails over to another data center, and
 * the token-aware policy keeps using hosts that have been replaced (see `#currentHosts`).
 */
export class LocalFirstPolicy extends policies.loadBalancing.LoadBalancingPolicy {
  localDataCenter: string | undefined
  /** While this returns false, statements fail as if every host were down. */
  maySend = () => true
  #client: cassandra.Client | undefined
  #hosts: cassandra.HostMap | undefined
  #turn = 0
  #lastHosts: readonly cassandra.Host[] = []
  readonly #replacedHosts: cassandra.Host[] = []
  #changedAtMs = 0
  readonly #runtime: Runtime

  constructor(localDataCenter: string | undefined, runtime: Runtime) {
    super()
    this.#runtime = runtime
    this.localDataCenter = localDataCenter
  }

  override init(client: cassandra.Client, hosts: cassandra.HostMap, done: cassandra.EmptyCallback): void {
    this.#client = client
    this.#hosts = hosts
    // At this point, the driver knows only the contact point that responded.
    this.localDataCenter ??= hosts.values()[0]?.datacenter
    done(NO_ERROR)
  }

  override getDistance(host: cassandra.Host): cassandra.types.distance {
    return host.datacenter === this.localDataCenter ? types.distance.local : types.distance.remote
  }

  override newQueryPlan(
    keyspace: string,
    options: cassandra.ExecutionOptions | undefined,
    done: (error: Error, plan: Iterator<cassandra.Host>) => void,
  ): void {
    // The driver passes no options for its own needs, such as reconnecting.
    const hosts = !options || this.maySend() ? this.#currentHosts() : []
    // With a single node, there is no need to hash the key to find replicas.
    if (hosts.length === 1) return done(NO_ERROR, hosts.values())
    const replicas = this.#findReplicas(options, keyspace)
    const groups = Object.groupBy(hosts, ({ datacenter, address }) => {
      if (datacenter !== this.localDataCenter) return 'remote'
      return replicas.has(address) ? 'replicas' : 'local'
    })
    const turn = this.#turn++
    const plan = [groups.replicas, groups.local, groups.remote].flatMap((group = []) => rotate(group, turn))
    done(NO_ERROR, plan.values())
  }

  #findReplicas(options: cassandra.ExecutionOptions | undefined, keyspace: string): Set<string> {
    const key: Buffer | Buffer[] | undefined = options?.getRoutingKey()
    if (!key || Array.isArray(key)) return new Set()
    const hosts = this.#client?.getReplicas(options?.getKeyspace() ?? keyspace, key) ?? []
    return new Set(hosts.map((host) => host.address))
  }

  /**
   * Returns the driver's current hosts, and shuts down any host objects that the driver has replaced. The driver
   * creates new host objects after it loses all connections. The old objects stay in its token map, and their
   * connection pools keep reconnecting forever.
   *
   * Old hosts are shut down only after the host list has been stable for `STABLE_HOSTS_MS`. Until then, the driver's
   * control connection may still use an old pool, and closing that pool would make the driver replace the hosts again.
   */
  #currentHosts(): readonly cassandra.Host[] {
    const hosts = this.#hosts?.values() ?? []
    const nowMs = this.#runtime.monotonicNowMs()
    // The driver returns the same array until a host changes.
    if (hosts !== this.#lastHosts) {
      const hostsByAddress = new Map(hosts.map((host) => [host.address, host]))
      const replacedHosts = this.#lastHosts.filter(
        (host) => (hostsByAddress.get(host.address) ?? host) !== host,
      )
      for (const host of hosts) closeOnlySilentConnections(host, this.#runtime)
      this.#replacedHosts.push(...replacedHosts)
      this.#changedAtMs = nowMs
      this.#lastHosts = hosts
    }
    if (this.#replacedHosts.length > 0 && nowMs - this.#changedAtMs > STABLE_HOSTS_MS) this.shutDownReplaced()
    return hosts
  }

  shutDownReplaced(): void {
    for (const host of this.#replacedHosts.splice(0)) shutDown(host)
  }

  override getOptions(): Map<string, object> {
    return new Map()
  }
}

function rotate<T>(items: readonly T[], by: number): T[] {
  const at = items.length === 0 ? 0 : by % items.length
  return [...items.slice(at), ...items.slice(0, at)]
}

/** `shutdown` is missing from the driver's type definitions. */
function shutDown(host: cassandra.Host & { shutdown?(waitForPending: boolean): Promise<void> }): void {
  host.shutdown?.(false).catch(() => {})
}
