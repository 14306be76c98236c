import type { Logger } from '../../../../base/logger-port.ts'
import { every, type Runtime } from '../../../../base/runtime-port.ts'
import type { CassandraNode } from '../checks/node-settings.ts'

export const RECHECK_INTERVAL_MS = 10_000

/**
 * Returns true if the node's settings allow a safe commit at LOCAL_QUORUM. When such a commit is acknowledged, other
 * data centers may have the write only in their Paxos state. The required settings keep that state until a repair has
 * applied the write. The other `v2_*` Paxos variants are unsafe, because their reads are not linearizable.
 */
export function allowsLocalCommit({ settings }: CassandraNode): boolean {
  return settings?.paxos_variant === 'v2' && settings.paxos_state_purging === 'repaired'
}

interface Host {
  readonly address: string
  readonly datacenter: string
  isUp(): boolean
}

export interface LocalCommitDeps {
  /** Returns the nodes that the driver currently knows. */
  readonly hosts: () => readonly Host[]
  readonly readNodes: (signal: AbortSignal) => Promise<readonly CassandraNode[]>
  readonly runtime: Runtime
  readonly log: Logger
}

/**
 * Decides whether conditional writes may commit at LOCAL_QUORUM. Local commits are allowed only if every node is up and
 * had safe settings in the latest check. A new or unreachable node counts as unsafe, because its settings are unknown.
 *
 * The fallback is QUORUM. It adds one round trip but costs no availability, because Paxos needs the same quorum anyway.
 */
export class LocalCommitGuard {
  readonly #deps: LocalCommitDeps
  readonly #stop = new AbortController()
  #safeAddresses: ReadonlySet<string> = new Set()
  #wasSafe = false

  constructor(deps: LocalCommitDeps) {
    this.#deps = deps
  }

  isSafe(): boolean {
    return this.#deps.hosts().every((host) => this.#isSafeHost(host))
  }

  /** Starts monitoring the nodes' settings. `nodes` holds the settings that were read at startup. */
  start(nodes: readonly CassandraNode[]): void {
    const { runtime } = this.#deps
    const { signal } = this.#stop
    this.#record(nodes)
    const recheck = async () => {
      await runtime.sleep(RECHECK_INTERVAL_MS, signal)
      await every(runtime, signal, () => this.#check(), RECHECK_INTERVAL_MS)
    }
    void recheck()
  }

  stop(): void {
    this.#stop.abort()
  }

  async #check(): Promise<void> {
    const { hosts, readNodes, log } = this.#deps
    const { signal } = this.#stop
    // Within one data center, QUORUM and LOCAL_QUORUM are the same.
    if (new Set(hosts().map((host) => host.datacenter)).size <= 1) return
    const nodes = await readNodes(signal)
    if (signal.aborted) return
    const wasSafe = this.#wasSafe
    this.#record(nodes)
    if (this.#wasSafe === wasSafe) return
    if (this.#wasSafe) return log.info('conditional writes now commit at LOCAL_QUORUM')
    const unsafeHosts = hosts().filter((host) => !this.#isSafeHost(host))
    log.warn('conditional writes now commit at QUORUM, because a node is unreachable or has other settings', {
      nodes: unsafeHosts.map((host) => host.address).join(', '),
      remedy: 'run gamemesh doctor for details',
    })
  }

  #record(nodes: readonly CassandraNode[]): void {
    this.#safeAddresses = new Set(nodes.filter(allowsLocalCommit).map((node) => node.address))
    this.#wasSafe = this.isSafe()
  }

  #isSafeHost(host: Host): boolean {
    return host.isUp() && this.#safeAddresses.has(host.address)
  }
}
