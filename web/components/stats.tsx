import type { Stat } from '../../src/base/report.ts'

export function Stats({ stats }: { readonly stats: readonly Stat[] }) {
  return (
    <dl class="stats">
      {stats.map(({ name, value, note, state }) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd class={state}>
            {value} {note !== undefined && <small>{note}</small>}
          </dd>
        </div>
      ))}
    </dl>
  )
}
