import { useEffect } from 'preact/hooks'
import { cluster, views, watchViews } from './connection.ts'
import { words } from './language.ts'
import { sayMesh } from '../../src/backend/console/i18n/sentences.ts'

const text = words.mesh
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
  const nameOf = (name: string) =>
    `${regions.get(name) ?? ''} ${hosts.size === 1 ? name.replace(/^.*:/, ':') : name}`
  if (all.length === 0) return <h1>{text.asking}</h1>
  return (
    <>
      <h1 aria-live="polite">
        {sayMesh(
          all.map((view) => ({
            ...view,
            name: nameOf(view.name),
            members: Object.fromEntries(
              Object.entries(view.members).map(([name, status]) => [nameOf(name), status]),
            ),
          })),
          text,
        )}
      </h1>
      <div class="panel scrolls" tabIndex={0}>
        <table class="matrix">
          <thead>
            <tr>
              <th>{text.hint}</th>
              {all.map(({ name }) => (
                <th key={name}>{nameOf(name)}</th>
              ))}
              <th>{text.answered}</th>
            </tr>
          </thead>
          <tbody>
            {all.map(({ name: judge, members, answeredMs }) => (
              <tr key={judge}>
                <th>{nameOf(judge)}</th>
                {all.map(({ name }) => {
                  const status = judge === name ? 'unknown' : (members[name] ?? 'unknown')
                  return (
                    <td key={name} class={STATES[status]}>
                      {judge === name ? '·' : text.status[status]}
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
