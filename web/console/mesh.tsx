import { useEffect } from 'preact/hooks'
import { cluster, views, watchViews } from './connection.ts'
import { strings } from './language.ts'
import { meshHeadline } from './mesh-headline.ts'
import { mixedVersions } from './mixed-versions.ts'

const labels = strings.mesh
const MAX_SHOWN_LINKS = 5
const STATUS_CLASSES: Readonly<Record<string, string>> = {
  alive: 'good',
  suspect: 'warning',
  dead: 'bad',
  left: 'quiet',
}

/** Shows each server's view of the mesh membership. */
export function Mesh() {
  useEffect(() => {
    watchViews(true)
    return () => watchViews(false)
  }, [])
  const regions = new Map((cluster.value?.servers ?? []).map(({ name, region }) => [name, region]))
  const versions = new Map((cluster.value?.servers ?? []).map(({ name, version }) => [name, version]))
  const sortedViews = views.value.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const displayName = (name: string) => {
    const region = regions.get(name)
    if (region === undefined) return name
    const isOnlyServer = sortedViews.filter((view) => regions.get(view.name) === region).length === 1
    return isOnlyServer ? region : `${region} (${name})`
  }
  if (sortedViews.length === 0) return <h1>{labels.loading}</h1>
  return (
    <>
      <div>
        <h1 aria-live="polite">
          {meshHeadline(
            sortedViews.map((view) => ({
              ...view,
              name: displayName(view.name),
              members: Object.fromEntries(
                Object.entries(view.members).map(([name, status]) => [displayName(name), status]),
              ),
            })),
            labels,
          )}
        </h1>
        <p class="quiet">{labels.hint}</p>
      </div>
      <div class="panel scrolls" tabIndex={0}>
        <table class="matrix">
          <thead>
            <tr>
              <th>{labels.server}</th>
              {sortedViews.map(({ name }) => (
                <th key={name}>{displayName(name)}</th>
              ))}
              <th class="optional">{labels.version}</th>
              <th class="optional">{labels.responseTime}</th>
            </tr>
          </thead>
          <tbody>
            {sortedViews.map(({ name: observer, members, responseMs }) => (
              <tr key={observer}>
                <th>
                  {regions.get(observer)} <span class="address">{observer}</span>
                </th>
                {sortedViews.map(({ name }) => {
                  const status = observer === name ? 'unknown' : (members[name] ?? 'unknown')
                  return (
                    <td key={name} class={STATUS_CLASSES[status]}>
                      {observer === name ? '·' : labels.status[status]}
                    </td>
                  )
                })}
                <td class="optional">{versions.get(observer) ?? '-'}</td>
                <td class={responseMs === undefined ? 'optional bad' : 'optional'}>
                  {responseMs === undefined
                    ? labels.timedOut
                    : strings.charts.store.milliseconds(Number(responseMs.toFixed(1)))}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </>
  )
}

/** Appears above every view during an upgrade, and after an upgrade that missed a server. */
export function VersionNotice() {
  const versions = mixedVersions(cluster.value?.servers ?? [])
  if (versions === undefined) return null
  return (
    <p class="panel warning" role="status">
      {labels.mixedVersions(versions)}
    </p>
  )
}

/** A banner that appears on every page, because each side of a blocked mesh looks healthy by itself. */
export function BlockedMesh() {
  const links = cluster.value?.blockedLinks ?? []
  if (links.length === 0) return null
  return (
    <div class="load-error bad" role="alert">
      <b>{labels.blocked}</b>
      {links.slice(0, MAX_SHOWN_LINKS).map(({ from, to }) => (
        <div key={from}>{labels.cannotReach(from, to.join(', '))}</div>
      ))}
      {labels.blockedHint}
    </div>
  )
}
