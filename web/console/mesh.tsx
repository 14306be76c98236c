import { useEffect } from 'preact/hooks'
import { cluster, views, watchViews } from './connection.ts'
import { strings } from './language.ts'
import { meshHeadline } from '../../src/backend/console/i18n/headlines.ts'

const labels = strings.mesh
const STATES: Readonly<Record<string, string>> = {
  alive: 'good',
  suspect: 'warning',
  dead: 'bad',
  left: 'quiet',
}

/** Do all servers know the same? */
export function Mesh() {
  useEffect(() => {
    watchViews(true)
    return () => watchViews(false)
  }, [])
  const regions = new Map((cluster.value?.servers ?? []).map(({ name, region }) => [name, region]))
  const all = views.value.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  // On one machine the ports tell them apart.
  const hosts = new Set(all.map(({ name }) => name.replace(/:\d+$/, '')))
  const displayName = (name: string) =>
    `${regions.get(name) ?? ''} ${hosts.size === 1 ? name.replace(/^.*:/, ':') : name}`
  if (all.length === 0) return <h1>{labels.loading}</h1>
  return (
    <>
      <h1 aria-live="polite">
        {meshHeadline(
          all.map((view) => ({
            ...view,
            name: displayName(view.name),
            members: Object.fromEntries(
              Object.entries(view.members).map(([name, status]) => [displayName(name), status]),
            ),
          })),
          labels,
        )}
      </h1>
      <div class="panel scrolls" tabIndex={0}>
        <table class="matrix">
          <thead>
            <tr>
              <th>{labels.hint}</th>
              {all.map(({ name }) => (
                <th key={name}>{displayName(name)}</th>
              ))}
              <th>{labels.responseTime}</th>
            </tr>
          </thead>
          <tbody>
            {all.map(({ name: observer, members, answeredMs }) => (
              <tr key={observer}>
                <th>{displayName(observer)}</th>
                {all.map(({ name }) => {
                  const status = observer === name ? 'unknown' : (members[name] ?? 'unknown')
                  return (
                    <td key={name} class={STATES[status]}>
                      {observer === name ? '·' : labels.status[status]}
                    </td>
                  )
                })}
                <td class="number">{answeredMs === undefined ? '-' : `${answeredMs.toFixed(1)} ms`}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </>
  )
}
