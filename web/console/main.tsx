import { signal } from '@preact/signals'
import { render } from 'preact'
import '../components/tokens.css'
import '../components/base.css'
import '../components/charts.css'
import './console.css'
import './pages.css'
import { LanguageSwitch } from '../components/language-switch.tsx'
import {
  cluster,
  connectToServer,
  lastMessageAtMs,
  link,
  servesConsole,
  token,
  tokenProblem,
} from './connection.ts'
import { Leaderboard } from './leaderboard.tsx'
import { Matches } from './matches.tsx'
import { BlockedMesh, Mesh, VersionNotice } from './mesh.tsx'
import { Overview } from './overview.tsx'
import { Player } from './player.tsx'
import { Regions } from './regions.tsx'
import { route } from './route.ts'
import { Sessions } from './sessions.tsx'
import { StoreOutage } from './store-health.tsx'
import { TokenForm } from './token-form.tsx'
import { strings } from './language.ts'

const VIEWS = {
  overview: Overview,
  sessions: Sessions,
  leaderboard: Leaderboard,
  matches: Matches,
  regions: Regions,
  mesh: Mesh,
} as const

function App() {
  const isPlayer = route.value.view === 'players'
  const name = isPlayer ? 'sessions' : route.value.view
  const view = Object.hasOwn(VIEWS, name) ? (name as keyof typeof VIEWS) : 'overview'
  const View = isPlayer && route.value.argument !== '' ? Player : VIEWS[view]
  const { server } = cluster.value ?? {}
  return (
    <>
      <header>
        <strong>gamemesh</strong>
        <nav>
          {(Object.keys(VIEWS) as (keyof typeof VIEWS)[]).map((one) => (
            <a key={one} href={`#${one}`} aria-current={one === view ? 'page' : undefined}>
              {strings.views[one]}
            </a>
          ))}
          <a href="lab">{strings.views.lab}</a>
        </nav>
        <span class={`link ${link.value}`} role="status">
          {strings.connectionStatus[link.value](server?.region ?? location.host)}
        </span>
        <LanguageSwitch />
      </header>
      {link.value === 'rejected' && (
        <main>
          <TokenForm problem={token.value === '' ? 'missing' : 'invalid'} />
        </main>
      )}
      {link.value === 'stale' && cluster.value && <StaleConnection />}
      {cluster.value && (
        <main class={link.value === 'live' ? undefined : 'stale'}>
          {link.value === 'live' && tokenProblem.value && <TokenForm problem={tokenProblem.value} />}
          <StoreOutage />
          <BlockedMesh />
          <VersionNotice />
          {/* Changing the token remounts the view, so that it repeats its requests. */}
          <View key={token.value} {...route.value} />
        </main>
      )}
      <footer>
        <a href="docs">{strings.apiLink}</a>
        <a href="metrics">metrics</a>
        <a href="health">health</a>
        <a href="ready">ready</a>
        {server && <span>Gamemesh {server.version}</span>}
      </footer>
    </>
  )
}

const nowMs = signal(Date.now())
setInterval(() => link.value === 'stale' && (nowMs.value = Date.now()), 1_000)

function StaleConnection() {
  const others = (cluster.value?.servers ?? []).filter(
    ({ isSelf, status, url }) =>
      !isSelf && (status === 'alive' || status === 'suspect') && servesConsole(url),
  )
  const seconds = Math.max(1, Math.round((Math.max(nowMs.value, Date.now()) - lastMessageAtMs.value) / 1000))
  return (
    <main>
      <div class="panel" role="alert">
        {strings.staleDataWarning(seconds)} {others.length > 0 && strings.otherServers}{' '}
        {others.map(({ url, region }) => (
          <a key={url} href={`${url}/${location.hash}`}>
            {region}{' '}
          </a>
        ))}
      </div>
    </main>
  )
}

document.documentElement.lang = strings.locale
connectToServer()
render(<App />, document.body)
