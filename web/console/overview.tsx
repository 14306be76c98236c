import type { Point, Series, Stat, Tone } from '../../src/base/report.ts'
import {
  AUDIT_SAMPLE_SIZE,
  type Cluster,
  type ConsoleEvent,
  type ConsoleRegion,
  type DemoCommand,
  type DemoState,
} from '../../src/backend/console/state.ts'
import { linearScale } from '../../src/base/scale.ts'
import { LineChart } from '../components/charts.tsx'
import { Action, Copyable } from '../components/controls.tsx'
import { WorldMap } from '../components/map.tsx'
import { isWindows } from '../components/platform.ts'
import { regionColor } from '../components/regions.ts'
import { Stats } from '../components/stats.tsx'
import { Charts } from './charts.tsx'
import { callApi, cluster, demo, events, storeHealth } from './connection.ts'
import { failoverGuideRegion } from './failover-guide-region.ts'
import { formatTime, strings } from './language.ts'
import { RemoveButton } from './regions.tsx'
import { ClusterFailures, useRulesFailures } from './rules-failures.tsx'
import { clientSample, curlSample } from './samples.ts'
import { StoreHealth } from './store-health.tsx'
import {
  countAliveServers,
  countedRegions,
  describeUnhealthyServers,
  hasFailoverSucceeded,
  hasStalledPlayers,
  isFailoverPending,
  overviewHeadline,
  sessionsByRegion,
  totalSessions,
  unavailableRegions,
} from '../../src/status-text/headline.ts'

const PLAYERS = 24
const SHOWN_EVENTS = 60
const MAX_REMOVE_BUTTONS = 5
const SERVER_URL = new URL('.', document.baseURI).href.replace(/\/$/, '')

const labels = strings.overview
const command = (body: DemoCommand) => callApi('POST', 'api/demo', body)

export function Overview() {
  const clusterState = cluster.value
  const demoState = demo.value
  const rules = useRulesFailures()
  if (!clusterState) return null
  const sentence = overviewHeadline(clusterState, demoState, strings.summary)
  const { login, queues } = clusterState.server
  const hasCardGame = queues.includes('cards')
  const hasStrandedSessions = Boolean(totalSessions(unavailableRegions(clusterState)))
  const isPlaying = demoState !== undefined && demoState.players.length > 0
  const sampleQueue = hasCardGame ? 'cards' : queues[0]
  return (
    <>
      {hasCardGame && <Welcome />}
      <div class="headline">
        <div>
          <h1 aria-live="polite" class={headlineState(clusterState)}>
            {sentence}
          </h1>
          {hasStrandedSessions && <p>{labels.strandedHint}</p>}
          {describeUnhealthyServers(clusterState, strings.summary).map((line) => (
            <p key={line} class="bad" role="alert">
              {line}
            </p>
          ))}
          {demoState && !hasCardGame && !isPlaying && <p class="quiet">{labels.hint}</p>}
        </div>
        <div class="buttons">
          {demoState && <DemoButtons demo={demoState} />}
          {clusterState.server.role === 'main' && <RemoveButtons cluster={clusterState} />}
        </div>
      </div>
      <Stats stats={tiles(clusterState, demoState)} />
      <ClusterFailures {...rules} />
      {/* In the demo, the charts come after the map. */}
      {!demoState && <Charts />}
      <div class="beside">
        <div class="stack">
          {clusterState.regions.length > 0 && (
            <div class="panel stack">
              <RegionMap regions={clusterState.regions} demo={demoState} label={sentence} />
              {isPlaying && <p class="quiet footnote">{labels.mapHint}</p>}
              {isPlaying && <ResponseTimes demo={demoState} />}
            </div>
          )}
          {!demoState && <FailoverGuide cluster={clusterState} />}
          <div class="panel stack">
            <Copyable title={labels.inGame} text={clientSample(SERVER_URL, login, sampleQueue)} />
            {isWindows ? (
              <a href={`${SERVER_URL}/docs`}>{labels.tryRequest}</a>
            ) : (
              <Copyable title={labels.withCurl[login ?? 'none']} text={curlSample(SERVER_URL, login)} />
            )}
          </div>
          {demoState && <Charts />}
        </div>
        <div class="stack">
          <StoreHealth />
          <section class="panel">
            <h2>{labels.eventsTitle}</h2>
            <EventList />
          </section>
          <p class="quiet footnote">
            {labels.auditScope(AUDIT_SAMPLE_SIZE, clusterState.audit.servers, countServers(clusterState))}
          </p>
        </div>
      </div>
    </>
  )
}

function headlineState(clusterState: Cluster): Stat['state'] {
  if (hasFailoverSucceeded(clusterState)) return 'good'
  return isFailoverPending(clusterState) || clusterState.audit.lost.length > 0 ? 'bad' : undefined
}

/** The game opens in a new tab, because the player needs the console to kill a region. */
function Welcome() {
  return (
    <section class="panel welcome">
      <div>
        <strong>{labels.tagline}</strong>
        <p class="quiet">{labels.cardsHint}</p>
      </div>
      <a href="cards" target="_blank">
        {labels.playCards}
      </a>
    </section>
  )
}

function DemoButtons({ demo: demoState }: { readonly demo: DemoState }) {
  const regions = cluster.value?.regions ?? []
  const isPlaying = demoState.players.length > 0
  return (
    <>
      {demoState.down.map((region) => (
        <Action key={region} kind="main" act={() => command({ do: 'start', region })}>
          {labels.restartRegion(region)}
        </Action>
      ))}
      {!isPlaying && (
        <Action kind="main" act={() => command({ do: 'play', players: PLAYERS })}>
          {labels.addPlayers(PLAYERS)}
        </Action>
      )}
      {regions
        .filter(
          ({ region, status, isMain }) =>
            !isMain && status !== 'unavailable' && !demoState.down.includes(region),
        )
        .map(({ region, players = 0 }) => (
          <Action key={region} kind="danger" act={() => command({ do: 'kill', region })}>
            {labels.killRegion(region)} ({labels.playersInRegion(players)})
          </Action>
        ))}
      {isPlaying && <Action act={() => command({ do: 'play', players: 0 })}>{labels.removePlayers}</Action>}
    </>
  )
}

function RemoveButtons({ cluster: clusterState }: { readonly cluster: Cluster }) {
  return unavailableRegions(clusterState)
    .filter(({ isThirdParty }) => !isThirdParty)
    .slice(0, MAX_REMOVE_BUTTONS)
    .map(({ region }) => <RemoveButton key={region} region={region} />)
}

/** Shows commands instead of buttons, because a server would need root access to Docker to kill a container. */
function FailoverGuide({ cluster: clusterState }: { readonly cluster: Cluster }) {
  const region = failoverGuideRegion(clusterState)
  if (region === undefined) return null
  return (
    <section class="panel stack">
      <div>
        <h2>{labels.failoverTitle}</h2>
        <p>{labels.failoverHint}</p>
      </div>
      <Copyable title={labels.killRegion(region)} text={`docker-compose kill ${region}`} />
      <Copyable title={labels.restartRegion(region)} text={`docker-compose start ${region}`} />
    </section>
  )
}

const formatCount = (count: number) => count.toLocaleString(strings.locale)

/**
 * Counts the cluster's servers. If the mesh has forgotten all members of an unavailable region, that region counts as
 * one server.
 */
function countServers(clusterState: Cluster): number {
  const members = clusterState.servers.filter(({ status }) => status !== 'left')
  const forgotten = unavailableRegions(clusterState).filter(
    ({ region, isThirdParty }) => !isThirdParty && !members.some((member) => member.region === region),
  )
  return members.length + forgotten.length
}

/** A tile is green only while the whole cluster is healthy, or has completed a failover. */
function tiles(clusterState: Cluster, demoState: DemoState | undefined): Stat[] {
  const { stats } = labels
  const { audit, connectedPlayers, matchesInPlay } = clusterState
  const regions = countedRegions(clusterState)
  const hasFailedOver = hasFailoverSucceeded(clusterState)
  const hasOutage =
    (unavailableRegions(clusterState).length > 0 && !hasFailedOver) ||
    Boolean(clusterState.unhealthyServers?.length) ||
    Boolean(clusterState.blockedLinks?.length)
  const unavailable = regions.filter(({ status }) => status === 'unavailable').length
  const isStalled = demoState !== undefined && hasStalledPlayers(demoState)
  const available = regions.filter(({ status }) => status === 'available').length
  // The list is empty until the first check finishes, which takes seconds if the store is frozen.
  const isStoreHealthy =
    storeHealth.value.length > 0 &&
    storeHealth.value.every(({ latencyMs, isOverloaded }) => latencyMs !== null && !isOverloaded)
  const isHealthy = isStoreHealthy && !hasOutage && audit.lost.length === 0 && !isStalled
  const stateOf = (failures: number, total: number) =>
    failures > 0 ? 'bad' : isHealthy && total > 0 ? 'good' : undefined
  const availableRegions: Stat = {
    name: stats.regions,
    value: String(available),
    note: stats.outOf(String(regions.length)),
    state:
      (unavailable === 0 || hasFailedOver) && available < regions.length
        ? 'warning'
        : stateOf(unavailable, regions.length),
  }
  const matches = {
    name: stats.matchesInPlay,
    value: matchesInPlay === undefined ? '-' : formatCount(matchesInPlay),
  }
  const common: Stat[] = [
    ...(regions.length > 0 ? [availableRegions] : []),
    {
      name: stats.sessionsLost,
      value: audit.checked === 0 ? '-' : String(audit.lost.length),
      note: audit.checked === 0 ? undefined : stats.checked(formatCount(audit.checked)),
      state: stateOf(audit.lost.length, audit.checked),
    },
    {
      name: stats.connectedPlayers,
      value: connectedPlayers === undefined ? '-' : formatCount(connectedPlayers),
    },
  ]
  if (demoState && demoState.players.length > 0)
    return [
      ...common,
      // Demo players play no matches, so a count of 0 beside them would look like a failure.
      ...(matchesInPlay ? [matches] : []),
      {
        name: stats.slowSaves,
        value: String(demoState.unacknowledged),
        note: stats.outOf(formatCount(demoState.scores)),
        state: stateOf(demoState.unacknowledged, demoState.scores),
      },
      {
        name: stats.longestInterruption,
        value: strings.matches.duration(demoState.longestPauseMs),
        state: isStalled ? 'bad' : undefined,
      },
    ]
  const sessions = totalSessions(clusterState.regions)
  const aliveServers = countAliveServers(clusterState)
  return [
    ...common,
    ...(clusterState.server.queues.length > 0 ? [matches] : []),
    { name: stats.sessions, value: sessions === undefined ? '-' : formatCount(sessions) },
    {
      name: strings.summary.servers,
      value: String(aliveServers),
      note: stats.outOf(String(countServers(clusterState))),
      state: aliveServers < countServers(clusterState) ? 'warning' : undefined,
    },
  ]
}

interface RegionMapProps {
  readonly regions: readonly ConsoleRegion[]
  readonly demo: DemoState | undefined
  readonly label: string
}

/** Draws a map of the regions. Regions without a location are listed below the map. */
function RegionMap({ regions, demo: demoState, label }: RegionMapProps) {
  const players = demoState?.players ?? []
  const counts = sessionsByRegion(regions)
  const labeled = regions.map(({ region, status, latitude, longitude }) => {
    const count = counts.get(region)
    const isUnavailable = status === 'unavailable'
    const detail = isUnavailable
      ? strings.summary.status.unavailable
      : count === undefined
        ? ''
        : formatCount(count)
    return { region, isUnavailable, label: `${region} ${detail}`, latitude, longitude }
  })
  const located = labeled.flatMap(({ latitude, longitude, ...region }) =>
    latitude === undefined || longitude === undefined ? [] : [{ ...region, latitude, longitude }],
  )
  const unlocated = labeled.filter(({ latitude }) => latitude === undefined)
  return (
    <>
      {located.length > 0 && <WorldMap regions={located} players={players} label={label} />}
      {unlocated.length > 0 && (
        <p class="unlocated">
          <small class="quiet">{labels.withoutLocation}</small>
          {unlocated.map(({ region, isUnavailable, label: text }) => (
            <span
              key={region}
              class={isUnavailable ? 'bad' : undefined}
              style={{ borderColor: `var(${isUnavailable ? '--bad' : regionColor(region)})` }}
            >
              {text}
            </span>
          ))}
        </p>
      )}
    </>
  )
}

/** The axis covers at least this range, so that tiny variations in fast responses do not look like spikes. */
const MIN_AXIS_MS = 10

function ResponseTimes({ demo: { responseTimes, kill } }: { readonly demo: DemoState }) {
  const [fromMs, toMs] = [responseTimes[0]?.[0] ?? 0, responseTimes.at(-1)?.[0] ?? 1]
  const maxMs = Math.max(MIN_AXIS_MS, ...responseTimes.map(([, , longest]) => longest))
  const y = linearScale(0, maxMs, 4)
  const line = (name: string, tone: Tone, points: readonly Point[]): Series => ({ name, tone, points })
  const isShown = kill !== undefined && kill.atMs > fromMs && kill.atMs < toMs
  return (
    <LineChart
      kind="lines"
      title={labels.responseTimesTitle}
      x={{
        name: '',
        scale: { at: (atMs) => (atMs - fromMs) / Math.max(1, toMs - fromMs), ticks: [fromMs, toMs] },
        format: formatTime,
      }}
      y={{ name: '', scale: y, format: strings.matches.duration }}
      series={[
        line(
          labels.maxResponseTime,
          'grey',
          responseTimes.map(([atMs, , longest]) => [atMs, longest]),
        ),
        line(
          labels.stats.medianResponseTime,
          'blue',
          responseTimes.map(([atMs, median]) => [atMs, median]),
        ),
        ...(isShown
          ? [
              line(labels.regionKilled(kill.region), 'red', [
                [kill.atMs, 0],
                [kill.atMs, y.ticks.at(-1) ?? maxMs],
              ]),
            ]
          : []),
      ]}
    />
  )
}

function EventList() {
  if (events.value.length === 0) return <p class="quiet">{labels.noEvents}</p>
  return (
    <ol class="events" tabIndex={0}>
      {events.value
        .slice(-SHOWN_EVENTS)
        .toReversed()
        .map((event, index) => (
          <li key={events.value.length - index}>
            <time>{formatTime(event.atMs)}</time>
            <span class={STATES[event.kind]}>{strings.summary.event(event)}</span>
          </li>
        ))}
    </ol>
  )
}

const STATES: Partial<Record<ConsoleEvent['kind'], Stat['state']>> = {
  sessionLost: 'bad',
  unavailable: 'bad',
  killed: 'bad',
  recovered: 'good',
  relocated: 'good',
  playersReconnected: 'good',
  draining: 'warning',
}
