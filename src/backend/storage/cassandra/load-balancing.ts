import cassandra from 'cassandra-driver'

const { policies, types } = cassandra

const QUIET_MS = 30_000

const NO_REPLICAS: Set<string> = new Set()

/** The driver's typings lack that null means success. */
const NO_ERROR = null as unknown as Error

/**
 * Prefers the row's replicas in the local data centre, then its other hosts, then remote hosts. The driver's default policy
 * never leaves the data centre, so its failure would stop everything. The driver's token-aware policy keeps using hosts that
 * have been replaced (see `#currentHosts`).
 */
export class LocalFirstPolicy extends policies.loadBalancing.LoadBalancingPolicy {
  #client: cassandra.Client | undefined
  #hosts: cassandra.HostMap | undefined
  #localDataCenter: string | undefined
  #turn = 0
  #plannedFrom: readonly cassandra.Host[] = []
  readonly #replaced: cassandra.Host[] = []
  #changedAtMs = 0
  readonly #nowMs: () => number

  constructor(localDataCenter: string | undefined, nowMs: () => number) {
    super()
    this.#nowMs = nowMs
    this.#localDataCenter = localDataCenter
  }

  get localDataCenter(): string | undefined {
    return this.#localDataCenter
  }

  override init(client: cassandra.Client, hosts: cassandra.HostMap, done: cassandra.EmptyCallback): void {
    this.#client = client
    this.#hosts = hosts
    // At this moment the driver knows only the contact point that answered.
    this.#localDataCenter ??= hosts.values()[0]?.datacenter
    done(NO_ERROR)
  }

  override getDistance(host: cassandra.Host): cassandra.types.distance {
    return host.datacenter === this.#localDataCenter ? types.distance.local : types.distance.remote
  }

  override newQueryPlan(
    keyspace: string,
    options: cassandra.ExecutionOptions | undefined,
    done: (error: Error, plan: Iterator<cassandra.Host>) => void,
  ): void {
    const hosts = this.#currentHosts()
    // With one node the search for replicas would only cost a hash.
    if (hosts.length === 1) return done(NO_ERROR, hosts.values())
    const replicas = this.#replicas(options, keyspace)
    const [near, far]: [cassandra.Host[], cassandra.Host[]] = [[], []]
    for (const host of hosts) {
      if (host.datacenter === this.#localDataCenter) near.push(host)
      else far.push(host)
    }
    const turn = this.#turn++
    const holds = (host: cassandra.Host) => replicas.has(host.address)
    const plan = [
      ...rotated(near.filter(holds), turn),
      ...rotated(
        near.filter((host) => !holds(host)),
        turn,
      ),
      ...rotated(far, turn),
    ]
    done(NO_ERROR, plan.values())
  }

  #replicas(options: cassandra.ExecutionOptions | undefined, keyspace: string): Set<string> {
    const key: Buffer | Buffer[] | undefined = options?.getRoutingKey()
    if (!key || Array.isArray(key)) return NO_REPLICAS
    const hosts = this.#client?.getReplicas(options?.getKeyspace() ?? keyspace, key) ?? []
    return new Set(hosts.map((host) => host.address))
  }

  /**
   * When no host can be reached, the driver starts again from the contact points and silently replaces its host objects. The
   * pools of the old ones keep reconnecting for ever and stay in its token map, so they are shut down here. This waits until
   * the hosts have not changed for a while: the driver's control connection may still use an old pool, and losing it would
   * start this again.
   */
  #currentHosts(): readonly cassandra.Host[] {
    const hosts = this.#hosts?.values() ?? []
    const nowMs = this.#nowMs()
    // The driver gives the same array until a host changes.
    if (hosts !== this.#plannedFrom) {
      const present = new Map(hosts.map((host) => [host.address, host]))
      const replaced = this.#plannedFrom.filter((host) => (present.get(host.address) ?? host) !== host)
      this.#replaced.push(...replaced)
      this.#changedAtMs = nowMs
      this.#plannedFrom = hosts
    }
    if (this.#replaced.length > 0 && nowMs - this.#changedAtMs > QUIET_MS) this.shutDownReplaced()
    return hosts
  }

  shutDownReplaced(): void {
    for (const host of this.#replaced.splice(0)) shutDown(host)
  }

  override getOptions(): Map<string, object> {
    return new Map()
  }
}

function rotated<T>(items: readonly T[], by: number): T[] {
  const at = items.length === 0 ? 0 : by % items.length
  return [...items.slice(at), ...items.slice(0, at)]
}

/** The driver's typings leave this method out. */
function shutDown(host: cassandra.Host & { shutdown?(waitForPending: boolean): Promise<void> }): void {
  host.shutdown?.(false).catch(() => {})
}
