import { between, type RandomStream } from '#src/base/rng.ts'
import { GOOD_LINKS } from '#src/lab/simulator/world/links.ts'
import { HEALTHY_DATABASE } from './database/faults.ts'
import { DATA_CENTERS, type DataCenter } from './database/sites.ts'
import type { Effect } from './fault-log.ts'
import { pick, type PlannedLoss, type WorldFault } from './fleet-plan.ts'
import type { FleetServer } from './fleet-server.ts'
import type { FleetWorld } from './fleet-world.ts'

const HOUR_MS = 3_600_000
const SHORTEST_MS = 200
const LONGEST_MS = 8_000
const TUNNEL_SHARE = 0.3
/**
 * The maximum duration of a partition. It is long enough for each side to declare the other side dead and start a
 * failover.
 */
const LONGEST_SPLIT_MS = 20_000
/** A site fault waits at most this long for the site to acknowledge a write. */
const WRITE_WAIT_MS = 3_000
const WRITE_KINDS = ['start', 'start', 'exit', 'relocate', 'heartbeat'] as const
const JUMPS_MS = [-HOUR_MS, HOUR_MS, -HOUR_MS, HOUR_MS, 60_000, -60_000]

interface ConnectedClient {
  readonly name: string
  /** The name of the server that the client's socket is connected to. */
  readonly server: string | undefined
}

/** Injects the plan's faults into processes, clocks, links and the database, and later ends those faults. */
export class WorldFaults {
  readonly #world: FleetWorld
  readonly #servers: readonly FleetServer[]
  readonly #clients: readonly ConnectedClient[]
  readonly #random: RandomStream
  readonly #ends = new Set<() => void>()
  #isHealed = false

  constructor(
    world: FleetWorld,
    servers: readonly FleetServer[],
    clients: readonly ConnectedClient[],
    randomStream = 'world faults',
  ) {
    this.#world = world
    this.#servers = servers
    this.#clients = clients
    this.#random = world.random(randomStream)
  }

  begin(): void {
    const { plan, links, network, health, crashes, scheduler } = this.#world
    links.quality = plan.links
    // If the network drops or delays messages, any server can seem to be down.
    if (plan.links.lossShare > 0 || plan.links.heldUpShare > 0) this.#ends.add(this.#record('unreachable'))
    network.faults = plan.requests
    health.faults = plan.database
    for (const { atMs, point, passes } of plan.crashes) {
      scheduler.after(atMs, () => {
        if (!this.#isHealed) crashes.arm(point, passes)
      })
    }
    for (const fault of plan.worldFaults) this.#next(fault)
    const { loss } = plan
    if (loss) scheduler.after(loss.atMs, () => this.#lose(loss))
    // Clients are outside all sites, so they can still reach the servers in an isolated site.
    const siteOf = new Map(this.#servers.map(({ name, dc }) => [name, dc]))
    links.cutOff = (from, to) => {
      const [one, other] = [siteOf.get(from), siteOf.get(to)]
      return one !== undefined && other !== undefined && !health.sites.areConnected(one, other)
    }
  }

  /** Ends all faults. */
  heal(): void {
    const { links, network, health, crashes } = this.#world
    this.#isHealed = true
    for (const end of this.#ends) end()
    this.#ends.clear()
    links.quality = GOOD_LINKS
    network.faults = {}
    health.faults = HEALTHY_DATABASE
    crashes.disarm()
    for (const server of this.#servers) server.clock.correct()
    this.#world.trace.add('world', 'heals')
  }

  #next(fault: WorldFault): void {
    const { scheduler, plan } = this.#world
    scheduler.after(between(this.#random, 0, 2 * plan.worldFaultEveryMs), () => {
      if (this.#isHealed) return
      this.#inject(fault)
      this.#next(fault)
    })
  }

  #inject(fault: WorldFault): void {
    const server = pick(this.#random, this.#servers)
    switch (fault) {
      case 'crash':
        return this.#crash(server)
      case 'graceful restart':
        this.#world.fault(fault, server.name)
        return void server.stop()
      case 'pause':
        return this.#pause(server)
      case 'clock jump':
        return this.#jump(server)
      case 'partition':
      case 'one-way partition':
        return this.#partition(fault, server)
      case 'client partitioned':
        return this.#cutOff(pick(this.#random, this.#clients))
      case 'split':
        return this.#split()
      case 'site cut off':
        return this.#afterNextWrite(server.dc, () => this.#cutOffSite(server.dc))
      case 'database stall':
        this.#world.fault(fault)
        return this.#later([this.#world.queue.stall(), this.#record('store outage')])
      case 'database outage':
        return this.#outage(fault, DATA_CENTERS)
      default:
        return this.#outage(fault, [pick(this.#random, DATA_CENTERS)])
    }
  }

  #crash(server: FleetServer): void {
    if (!server.simProcess) return
    this.#world.fault('crash', server.name)
    server.simProcess.kill()
  }

  #pause(server: FleetServer): void {
    const { simProcess } = server
    if (!simProcess?.isRunning) return
    this.#world.fault('pause', server.name)
    simProcess.pause()
    this.#later([() => simProcess.resume(), this.#record('impaired', [server])])
  }

  /** Makes a server's clock jump. Half of the jumps are corrected later. */
  #jump(server: FleetServer): void {
    const ms = pick(this.#random, JUMPS_MS)
    if (server.clock.isWrong) return
    this.#world.fault('clock jump', `${server.name} ${ms}`)
    server.clock.jump(ms)
    if (this.#random.next() < 0.5) this.#later([() => server.clock.correct()])
  }

  #partition(fault: WorldFault, server: FleetServer): void {
    const { links } = this.#world
    const other = pick(this.#random, this.#servers)
    if (other === server) return
    this.#world.fault(fault, `${server.name} ${other.name}`)
    const isSymmetric = fault === 'partition'
    links.block(server.name, other.name)
    if (isSymmetric) links.block(other.name, server.name)
    const unblock = () => {
      links.unblock(server.name, other.name)
      if (isSymmetric) links.unblock(other.name, server.name)
    }
    this.#later([unblock, this.#record('impaired', [server, other])])
  }

  /**
   * Disconnects a client from its current server or from all servers. The second case simulates a device that has lost
   * its signal.
   */
  #cutOff({ name, server }: ConnectedClient): void {
    const isInTunnel = server === undefined || this.#random.next() < TUNNEL_SHARE
    const servers = isInTunnel ? this.#servers.map((each) => each.name) : [server]
    this.#world.fault('client partitioned', `${name} ${servers.join(' ')}`)
    this.#later([this.#separate([name], servers)])
  }

  /** Splits the servers into two groups that cannot reach each other. Both groups can still reach the database. */
  #split(): void {
    const [one, other] = [new Set<string>(), new Set<string>()]
    for (const { name } of this.#servers) {
      const half = this.#random.next() < 0.5 ? one : other
      half.add(name)
    }
    this.#world.fault('split', [...one].join(' '))
    this.#later([this.#separate([...one], [...other]), this.#record('impaired')], LONGEST_SPLIT_MS)
  }

  /** Returns the function that reconnects the two groups. */
  #separate(some: readonly string[], others: readonly string[]): () => void {
    const { links } = this.#world
    const directions = some.flatMap((a) => others.flatMap((b) => [[a, b] as const, [b, a] as const]))
    for (const [from, to] of directions) links.block(from, to)
    return () => {
      for (const [from, to] of directions) links.unblock(from, to)
    }
  }

  /** Isolates a site's servers and replicas from those of the other sites. */
  #cutOffSite(site: DataCenter): void {
    const { health, scheduler } = this.#world
    if (health.sites.isIsolated(site)) return
    this.#world.fault('site cut off', site)
    health.sites.cutOff(site, scheduler.nowMs)
    const hintDelayMs = () => this.#random.next() * health.faults.lag.remoteMs
    const reconnect = () => health.sites.reconnect(site, scheduler.nowMs, hintDelayMs)
    // From inside the site, all other regions look unavailable.
    this.#later([reconnect, this.#recordLostQuorums(), this.#record('unreachable')], LONGEST_SPLIT_MS)
  }

  /** If two sites are isolated, the third one is cut off too. */
  #recordLostQuorums(): () => void {
    const { sites } = this.#world.health
    const cutOff = this.#servers.filter(({ dc }) => !sites.hasQuorum(dc))
    return this.#record('impaired', cutOff)
  }

  #lose({ site }: PlannedLoss): void {
    const { health, scheduler } = this.#world
    if (site === undefined) {
      this.#world.fault('server lost')
      return this.#loseServers(this.#servers.slice(-1))
    }
    this.#afterNextWrite(site, () => {
      this.#world.fault('site lost', site)
      health.sites.lose(site, scheduler.nowMs)
      this.#ends.add(this.#recordLostQuorums())
      this.#loseServers(this.#servers.filter(({ dc }) => dc === site))
    })
  }

  /** A site has at most one main server and one regional server, so at most one region is lost. */
  #loseServers(servers: readonly FleetServer[]): void {
    for (const server of servers) {
      if (!server.isMain) this.#world.lost = { region: server.region, atMs: this.#world.scheduler.nowMs }
      server.lose()
    }
  }

  /**
   * Injects a fault right after the site acknowledges a write. At that moment, the write may not have reached any other
   * site.
   */
  #afterNextWrite(site: DataCenter, inject: () => void): void {
    const { writeListeners, scheduler } = this.#world
    const injectOnce = () => {
      if (writeListeners.delete(onWrite) && !this.#isHealed) inject()
    }
    const awaitedKind = pick(this.#random, WRITE_KINDS)
    const onWrite = (writer: string, kind: string) => {
      if (kind === awaitedKind && this.#servers.some(({ name, dc }) => name === writer && dc === site))
        injectOnce()
    }
    writeListeners.add(onWrite)
    scheduler.after(WRITE_WAIT_MS, injectOnce)
  }

  #outage(fault: WorldFault, centers: readonly DataCenter[]): void {
    const { health } = this.#world
    this.#world.fault(fault, centers.join(' '))
    for (const dc of centers) health.out.add(dc)
    const restore = () => {
      for (const dc of centers) health.out.delete(dc)
    }
    const affected = this.#servers.filter(({ dc }) => centers.includes(dc))
    this.#later([restore, this.#record(fault === 'database outage' ? 'store outage' : 'impaired', affected)])
  }

  #record(effect: Effect, servers = this.#servers): () => void {
    return this.#world.faultLog.begin(effect, servers)
  }

  /** Runs the steps that end a fault after a random delay, or when `heal` is called. */
  #later(steps: readonly (() => void)[], longestMs = LONGEST_MS): void {
    const end = () => steps.forEach((step) => step())
    this.#ends.add(end)
    this.#world.scheduler.after(between(this.#random, SHORTEST_MS, longestMs), () => {
      if (this.#ends.delete(end)) end()
    })
  }
}
