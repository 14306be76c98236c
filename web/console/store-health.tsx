import { cluster, storeHealth } from './connection.ts'
import { strings } from './language.ts'
import { Table } from './table.tsx'

const labels = strings.charts.store

/** A banner that appears on every page, because a store outage or overload causes errors on every page. */
export function StoreOutage() {
  const servers = storeHealth.value
  const failed = servers.filter(({ latencyMs }) => latencyMs === null)
  if (!failed[0]) {
    const overloaded = servers.find(({ isOverloaded }) => isOverloaded)
    if (!overloaded) return null
    return (
      <p class="load-error warning" aria-live="polite">
        <b>{labels.overloaded(labels.name(overloaded.kind))}</b> {labels.overloadHint}
      </p>
    )
  }
  // The embedded store has one write lock, so a process that freezes during a write blocks every server.
  const mayBeLocked = failed[0].kind === 'embedded' && failed.length === servers.length
  return (
    <p class="load-error bad" aria-live="polite">
      <b>{labels.unavailable(labels.name(failed[0].kind), failed.length, servers.length)}</b>
      {mayBeLocked && ` ${labels.writeLockHint(silentRegions().join(', '))}`}
    </p>
  )
}

/** Returns the regions of the servers that have stopped responding without shutting down. */
function silentRegions(): string[] {
  const silent = (cluster.value?.servers ?? []).filter(
    ({ status }) => status === 'suspect' || status === 'dead',
  )
  return [...new Set(silent.map(({ name, region }) => region ?? name))].sort()
}

/**
 * Shows one row per server, because a network failure can disconnect one region from the store while other regions are
 * unaffected.
 */
export function StoreHealth() {
  const servers = storeHealth.value
  const name = labels.name(servers[0]?.kind ?? '')
  const failures = servers.filter(({ latencyMs }) => latencyMs === null).length
  const hasNodes = servers.some(({ nodes }) => nodes)
  const hasNodesDown = servers.some(({ nodes }) => nodes && nodes.up < nodes.total)
  const warning = servers.some(({ isOverloaded }) => isOverloaded)
    ? labels.overloaded(name)
    : hasNodesDown
      ? labels.degraded(name)
      : undefined
  const isOnlyServer = (region: string) => servers.filter((one) => one.region === region).length === 1
  return (
    <section class="panel store-health" aria-label={labels.title}>
      <h2>{labels.title}</h2>
      {servers.length === 0 ? (
        <span class="quiet">{labels.checking}</span>
      ) : (
        <>
          <p class={failures > 0 ? 'bad' : warning ? 'warning' : 'good'}>
            {failures > 0
              ? labels.unavailable(name, failures, servers.length)
              : (warning ?? labels.available(name))}
          </p>
          <Table
            layout="compact"
            wide={[labels.server]}
            columns={[labels.server, labels.latency, ...(hasNodes ? [labels.nodesUp] : [])]}
            rows={servers.map(({ name: server, region, latencyMs, nodes }) => ({
              key: server,
              cells: [
                <bdi key="server">{isOnlyServer(region) ? region : `${region} (${server})`}</bdi>,
                latencyMs === null ? (
                  <span class="bad">{labels.checkFailed}</span>
                ) : (
                  labels.milliseconds(latencyMs)
                ),
                ...(hasNodes ? [nodes ? labels.nodes(nodes.up, nodes.total) : '-'] : []),
              ],
            }))}
          />
        </>
      )}
    </section>
  )
}
