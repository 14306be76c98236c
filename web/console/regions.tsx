import { signal, useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { ConsoleRegion } from '../../src/backend/console/state.ts'
import { Action } from '../components/controls.tsx'
import { callApi, cluster, Rejection, servesConsole } from './connection.ts'
import { strings } from './language.ts'
import { Table } from './table.tsx'

const labels = strings.regions
const DEBOUNCE_MS = 200

interface Explanation {
  readonly policy: string
  readonly ranked: readonly { readonly region: string; readonly reason: string }[]
  readonly excluded: readonly { readonly region: string; readonly reason: string }[]
}

const explanation = signal<Explanation | undefined>(undefined)
const rejection = signal('')

/** Lists the regions, and previews which region would get the next player. */
export function Regions() {
  const latencies = useSignal<Readonly<Record<string, string>>>({})
  const preferredRegion = useSignal('')
  const isMain = cluster.value?.server.role === 'main'
  const regions = cluster.value?.regions ?? []
  const inputs = JSON.stringify([latencies.value, preferredRegion.value, regions])
  useEffect(() => {
    if (!isMain) return undefined
    const timer = setTimeout(() => void explain(latencies.value, preferredRegion.value), DEBOUNCE_MS)
    return () => clearTimeout(timer)
  }, [inputs, isMain])
  if (!isMain) return <ReadOnlyRegions regions={regions} />
  const candidates = regions.filter((region) => !region.isMain)
  // A single server has no placement to preview.
  if (candidates.length === 0)
    return (
      <>
        <h1>{strings.views.regions}</h1>
        <RegionTable regions={regions} />
      </>
    )

  const [first] = explanation.value?.ranked ?? []
  return (
    <>
      {explanation.value && (
        <h1>{first ? labels.nextPlacement(first.region, explanation.value.policy) : labels.noPlacement}</h1>
      )}
      {rejection.value !== '' && <p class="bad">{rejection.value}</p>}
      <form class="fields" onSubmit={(event) => event.preventDefault()}>
        {labels.playerLatency}
        {candidates.map(({ region }) => (
          <label key={region}>
            {region}
            <input
              type="number"
              min="0"
              max="60000"
              placeholder={labels.milliseconds}
              onInput={({ currentTarget }) => {
                latencies.value = { ...latencies.value, [region]: currentTarget.value }
              }}
            />
          </label>
        ))}
        <label>
          {labels.preferredRegion}
          <select onChange={({ currentTarget }) => (preferredRegion.value = currentTarget.value)}>
            <option value="">{labels.anyRegion}</option>
            {candidates.map(({ region }) => (
              <option key={region}>{region}</option>
            ))}
          </select>
        </label>
      </form>
      <RegionTable regions={regions} />
    </>
  )
}

function ReadOnlyRegions({ regions }: { readonly regions: readonly ConsoleRegion[] }) {
  const mains = (cluster.value?.servers ?? []).filter(
    ({ role, status }) => role === 'main' && status === 'alive',
  )
  return (
    <>
      <h1>{strings.views.regions}</h1>
      <p>
        {labels.mainOnlyHint}{' '}
        {/* Without PLAYER_URL, only the server's internal address is known, and a browser may not be able to reach it. */}
        {mains.map(({ name, url }) => (
          <span key={name}>{servesConsole(url) ? <a href={`${url}/#regions`}>{url}</a> : name} </span>
        ))}
      </p>
      <RegionTable regions={regions} />
    </>
  )
}

function RegionTable({ regions }: { readonly regions: readonly ConsoleRegion[] }) {
  const isMain = cluster.value?.server.role === 'main'
  const { ranked = [], excluded = [] } = explanation.value ?? {}
  // Show the placement reason of each region's best server. The API lists the best server first, so reversing the list
  // makes its entry win.
  const reasons = new Map(
    [...ranked, ...excluded].toReversed().map(({ region, reason }) => [region, labels.reason(reason)]),
  )
  const [first] = ranked
  if (regions.length === 0) return <p class="panel empty">{strings.summary.noRegions}</p>
  return (
    <div class="panel scrolls" tabIndex={0}>
      <Table
        wide={[labels.reasonColumn, '']}
        columns={[...strings.summary.regionColumns, ...(isMain ? [labels.reasonColumn, ''] : [])]}
        rows={regions.map((region) => ({
          key: region.region,
          isChosen: isMain && region.region === first?.region,
          cells: [
            region.region,
            <span key="status" class={STATUS_CLASSES[region.status]}>
              {strings.summary.status[region.status] ?? region.status}
            </span>,
            <>
              {region.sessions?.toLocaleString(strings.locale) ?? '-'}{' '}
              {region.status !== 'unavailable' && (
                <span class="quiet">
                  / {region.capacity?.toLocaleString(strings.locale) ?? labels.noLimit}
                </span>
              )}
            </>,
            region.instances,
            ...(isMain
              ? [
                  <span key="reason" class="quiet">
                    {reasons.get(region.region) ?? '-'}
                  </span>,
                  <div key="actions" class="buttons">
                    {!region.isMain && <DrainButton region={region} />}
                    {!region.isMain && !region.isThirdParty && region.status === 'unavailable' && (
                      <RemoveButton region={region.region} />
                    )}
                  </div>,
                ]
              : []),
          ],
        }))}
      />
    </div>
  )
}

const STATUS_CLASSES = { available: 'good', draining: 'warning', unavailable: 'bad' } as const

function DrainButton({ region: { region, status } }: { readonly region: ConsoleRegion }) {
  const path = `api/regions/${region}/drain`
  if (status === 'draining')
    return <Action act={() => callApi('DELETE', path)}>{labels.stopDraining(region)}</Action>
  return (
    <Action confirmation={labels.confirmDrain(region)} act={() => callApi('POST', path)}>
      {labels.drain(region)}
    </Action>
  )
}

export function RemoveButton({ region }: { readonly region: string }) {
  return (
    <Action
      confirmation={strings.overview.confirmRemove(region)}
      act={() => callApi('DELETE', `api/regions/${region}`)}
    >
      {strings.overview.removeRegion(region)}
    </Action>
  )
}

/** Requests are numbered, because responses can arrive out of order. */
let lastRequestId = 0
let lastShownId = 0

async function explain(latencies: Readonly<Record<string, string>>, preferredRegion: string): Promise<void> {
  const requestId = ++lastRequestId
  const measured = Object.entries(latencies).filter(([, ms]) => ms !== '')
  const body = {
    user_id: 'console',
    ...(preferredRegion !== '' && { region: preferredRegion }),
    ...(measured.length > 0 && {
      latencies_ms: Object.fromEntries(measured.map(([region, ms]) => [region, Number(ms)])),
    }),
  }
  const result = await callApi<Explanation>('POST', 'api/placement/explain', body).catch(
    (error: Error) => error,
  )
  if (requestId < lastShownId) return
  lastShownId = requestId
  if (result instanceof Rejection) [explanation.value, rejection.value] = [undefined, result.message]
  else if (!(result instanceof Error)) [explanation.value, rejection.value] = [result, '']
}
