import { useSignal } from '@preact/signals'
import { type ComponentType, render } from 'preact'
import { useEffect } from 'preact/hooks'
import '../components/tokens.css'
import '../components/base.css'
import '../components/charts.css'
import '../report/report.css'
import './lab.css'
import { messagesFor } from '../../src/backend/console/i18n/languages.ts'
import { findPreset, PRESETS } from '../../src/lab/maelstrom/bench/presets/presets.ts'
import type { EpidemicOptions } from '../../src/lab/simulator/epidemic/options.ts'
import { START } from '../../src/lab/simulator/serve/start.ts'
import { address, goTo } from './address.ts'
import { Message } from './message.tsx'
import { strings } from './strings.ts'

/** Only `gamemesh sim serve` gives options. Other servers have the console, and no API of the simulator. */
const served = document.getElementById('page')?.textContent
const base: EpidemicOptions = served ? JSON.parse(served) : START

const { views } = messagesFor(navigator.language)

function Lab() {
  const { name, params } = address.value
  const preset = findPreset(name)
  const chosen = preset || name === 'cluster' ? name : 'message'
  return (
    <>
      <header>
        <strong>gamemesh</strong>
        {!served && (
          <nav>
            {Object.entries(views).map(([view, title]) => (
              <a
                key={view}
                href={view === 'lab' ? 'lab' : `./#${view}`}
                aria-current={view === 'lab' ? 'page' : undefined}
              >
                {title}
              </a>
            ))}
          </nav>
        )}
      </header>
      <main>
        <div class="headline">
          <div>
            <h1>{strings.title}</h1>
            <p class="quiet">{strings.hint}</p>
          </div>
          <label>
            {strings.experiment}{' '}
            <select value={chosen} onChange={(event) => goTo(event.currentTarget.value)}>
              <option value="message">{strings.message}</option>
              <option value="cluster">{strings.cluster}</option>
              {PRESETS.map(({ name: one, workload }) => (
                <option key={one} value={one}>
                  {strings.challenge(one, workload)}
                </option>
              ))}
            </select>
          </label>
        </div>
        {/* Each new address is a new experiment, also one that is pasted here. */}
        {chosen === 'message' && (
          <Message key={params} params={params} base={base} hasApi={served !== undefined} />
        )}
        {chosen === 'cluster' && <Loaded key={params} from={loadCluster} params={params} />}
        {preset && <Loaded key={params} from={loadChallenge} preset={preset} params={params} />}
      </main>
    </>
  )
}

const loadCluster = async () => (await import('./cluster.tsx')).Cluster
const loadChallenge = async () => (await import('./challenge.tsx')).Challenge

type LoadedProps<Props> = Props & { readonly from: () => Promise<ComponentType<Props>> }

/** Shows a component whose code comes only when it is needed. */
function Loaded<Props extends object>({ from, ...props }: LoadedProps<Props>) {
  const loaded = useSignal<{ readonly Part: ComponentType<Props> } | undefined>(undefined)
  useEffect(() => void from().then((Part) => (loaded.value = { Part })), [])
  const Part = loaded.value?.Part
  return Part ? <Part {...(props as unknown as Props)} /> : null
}

document.documentElement.lang = strings.locale
render(<Lab />, document.body)
