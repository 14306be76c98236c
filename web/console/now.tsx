import type { Point, Series, Stat, Tone } from '../../src/base/report.ts'
import type { DemoCommand, DemoState } from '../../src/backend/console/state.ts'
import { linearScale } from '../../src/base/scale.ts'
import { LineChart } from '../parts/charts.tsx'
import { Action, Copyable } from '../parts/controls.tsx'
import { WorldMap } from '../parts/map.tsx'
import { Stats } from '../parts/stats.tsx'
import { ask, cluster, demo, events } from './connection.ts'
import { timeText, words } from './language.ts'
import { aliveServers, sayNow, sessionsIn } from '../../src/backend/console/i18n/sentences.ts'

const PLAYERS = 24
const SHOWN_EVENTS = 60

const text = words.now
const command = (body: DemoCommand) => ask('POST', 'api/demo', body)

/** Are the players all right? */
export function Now() {
  const known = cluster.value
  const played = demo.value
  if (!known) return null
  const sentence = sayNow(known, played, text)
  const isPlaying = played !== undefined && played.players.length > 0
  return (
    <>
      <div class="headline">
        <div>
          <h1 aria-live="polite">{sentence}</h1>
          {played && <p class="quiet">{isPlaying ? text.mapHint : text.hint}</p>}
        </div>
        {played && <DemoButtons demo={played} />}
      </div>
      <Stats stats={isPlaying ? statsOfPlayers(played) : statsOfCluster()} />
      <div class="beside">
        <div class="panel stack">
          <WorldMap regions={regionsOnMap(played)} players={played?.players ?? []} label={sentence} />
          {isPlaying && <AnswerTimes demo={played} />}
        </div>
        <div class="stack">
          <section class="panel">
            <h2>{text.happened}</h2>
            <EventList />
          </section>
          <div class="panel stack">
            <Copyable title={text.byHand} text={curlCommand()} />
            <Copyable title={text.inGame} text={CODE} />
          </div>
        </div>
      </div>
    </>
  )
}

function DemoButtons({ demo: played }: { readonly demo: DemoState }) {
  const regions = cluster.value?.regions ?? []
  const isPlaying = played.players.length > 0
  return (
    <div class="buttons">
      {played.down.map((region) => (
        <Action key={region} kind="main" act={() => command({ do: 'start', region })}>
          {text.start(region)}
        </Action>
      ))}
      {!isPlaying && (
        <Action kind="main" act={() => command({ do: 'play', players: PLAYERS })}>
          {text.letIn(PLAYERS)}
        </Action>
      )}
      {isPlaying &&
        regions
          .filter(({ region, status }) => status !== 'away' && !played.down.includes(region))
          .map(({ region }) => (
            <Action key={region} kind="danger" act={() => command({ do: 'kill', region })}>
              {text.kill(region)}
            </Action>
          ))}
      {isPlaying && <Action act={() => command({ do: 'play', players: 0 })}>{text.sendHome}</Action>}
    </div>
  )
}

function statsOfPlayers({
  lost,
  unanswered,
  answers,
  moved,
  longestPauseMs,
  answerTimes,
}: DemoState): Stat[] {
  const { stats } = text
  const median = answerTimes.at(-1)?.[1]
  return [
    { name: stats.lost, value: String(lost), state: lost === 0 ? 'good' : 'bad' },
    {
      name: stats.unanswered,
      value: String(unanswered),
      note: stats.of(answers.toLocaleString(words.locale)),
      state: unanswered === 0 ? 'good' : 'bad',
    },
    { name: stats.moved, value: String(moved) },
    { name: stats.pause, value: `${longestPauseMs} ms` },
    { name: stats.answer, value: median === undefined ? '-' : `${median} ms` },
  ]
}

function statsOfCluster(): Stat[] {
  const { stats } = text
  const known = cluster.value
  if (!known) return []
  const { regions, servers } = known
  const up = regions.filter(({ status }) => status !== 'away').length
  return [
    {
      name: stats.sessions,
      value: sessionsIn(regions)?.toLocaleString(words.locale) ?? '-',
    },
    {
      name: stats.regions,
      value: String(up),
      note: stats.of(String(regions.length)),
      state: up === regions.length ? 'good' : 'bad',
    },
    {
      name: stats.servers,
      value: String(aliveServers(known)),
      note: stats.of(String(servers.filter(({ status }) => status !== 'left').length)),
    },
  ]
}

function regionsOnMap(played: DemoState | undefined) {
  return (cluster.value?.regions ?? []).map(({ region, status, sessions, latitude, longitude }) => {
    const isDown = status === 'away' || played?.down.includes(region) === true
    const here = played?.players.filter((player) => player.region === region).length
    const count = here ? here : (sessions ?? '-')
    return {
      region,
      isDown,
      label: isDown ? text.down(region).replace(/\.$/, '') : `${region} ${count}`,
      ...(latitude !== undefined && longitude !== undefined && { latitude, longitude }),
    }
  })
}

/** Some room above, also when all answers are quick. */
const LEAST_MS = 10

function AnswerTimes({ demo: { answerTimes, kill } }: { readonly demo: DemoState }) {
  const [fromMs, toMs] = [answerTimes[0]?.[0] ?? 0, answerTimes.at(-1)?.[0] ?? 1]
  const most = Math.max(LEAST_MS, ...answerTimes.map(([, , longest]) => longest))
  const y = linearScale(0, most, 4)
  const line = (name: string, tone: Tone, points: readonly Point[]): Series => ({ name, tone, points })
  const isShown = kill !== undefined && kill.atMs > fromMs && kill.atMs < toMs
  return (
    <LineChart
      kind="lines"
      title={text.answers}
      x={{
        name: '',
        scale: { at: (atMs) => (atMs - fromMs) / Math.max(1, toMs - fromMs), ticks: [fromMs, toMs] },
        shown: timeText,
      }}
      y={{ name: '', scale: y, shown: (ms) => `${ms} ms` }}
      series={[
        line(
          text.longest,
          'grey',
          answerTimes.map(([atMs, , longest]) => [atMs, longest]),
        ),
        line(
          text.stats.answer,
          'blue',
          answerTimes.map(([atMs, median]) => [atMs, median]),
        ),
        ...(isShown
          ? [
              line(text.down(kill.region).replace(/\.$/, ''), 'red', [
                [kill.atMs, 0],
                [kill.atMs, y.ticks.at(-1) ?? most],
              ]),
            ]
          : []),
      ]}
    />
  )
}

function EventList() {
  if (events.value.length === 0) return <p class="quiet">{text.nothingHappened}</p>
  return (
    <ol class="events" tabIndex={0}>
      {events.value
        .slice(-SHOWN_EVENTS)
        .toReversed()
        .map((event, index) => (
          <li key={events.value.length - index}>
            <time>{timeText(event.atMs)}</time>
            <span class={STATES[event.kind]}>{words.event(event)}</span>
          </li>
        ))}
    </ol>
  )
}

const STATES: Readonly<Record<string, string>> = {
  away: 'bad',
  killed: 'bad',
  back: 'good',
  'moved on': 'good',
  drained: 'warning',
}

function curlCommand(): string {
  return `curl -X POST ${new URL('game/start', document.baseURI).href} \\
  -H 'Content-Type: application/json' \\
  -d '{"user_id":"alice"}'`
}

const CODE = `import { connect } from '@gamemesh/client'

const mesh = await connect('${new URL('.', document.baseURI).href.replace(/\/$/, '')}')
const session = await mesh.start('alice')
session.on('moved', ({ to }) => show(to))`
