import { useSignal } from '@preact/signals'
import type { z } from 'zod'
import type { matchResponse } from '../../src/backend/schemas/match.ts'
import { formatAge } from '../../src/status-text/format.ts'
import { Action } from '../components/controls.tsx'
import { callApi, isReadOnly, requireToken, token } from './connection.ts'
import { JsonBlock } from './json-block.tsx'
import { formatDateTime, formatTime, strings } from './language.ts'
import { MatchLog } from './match-log.tsx'
import { MatchState } from './match-state.tsx'
import { DEFAULT_INTERVAL_MS, usePolling } from './polling.ts'
import { playerUrl } from './route.ts'
import { MatchFailures, useRulesFailures } from './rules-failures.tsx'
import { LoadError, Table } from './table.tsx'

export type Match = z.infer<typeof matchResponse>

const labels = strings.matches
const STATUS_CLASSES = {
  lobby: undefined,
  placing: 'warning',
  running: 'good',
  ended: 'quiet',
  void: 'quiet',
}

export function MatchStatus({
  match,
  hasFailed,
}: {
  readonly match: Pick<Match, 'status' | 'waiting_for' | 'end_reason' | 'timer_failed'>
  readonly hasFailed?: boolean
}) {
  const { status, waiting_for: waitingFor, end_reason: endReason } = match
  if (match.timer_failed) return <span class="bad">{labels.timerFailed}</span>
  if (hasFailed && status === 'running') return <span class="bad">{labels.runningWithFailure}</span>

  const text = waitingFor === 'capacity' ? labels.waitingForCapacity : (labels.status[status] ?? status)
  return (
    <span class={STATUS_CLASSES[status]}>
      {endReason ? (labels.endReason[endReason] ?? endReason) : text}
    </span>
  )
}

export function MatchDetails({ id, title }: { readonly id: string; readonly title?: string }) {
  const path = `game/matches/${encodeURIComponent(id)}`
  // No view is chosen at first, so that opening a match with broken rules does not run them.
  const viewerId = useSignal('')
  const query = viewerId.value && `?view=${encodeURIComponent(viewerId.value)}`
  const load = () => callApi<Match>('GET', path + query)
  const { data: match, error } = usePolling(path, load, DEFAULT_INTERVAL_MS, query + token.value)
  const { failures } = useRulesFailures(id)
  // A match whose `start` failed was never stored.
  if (!match && failures.length > 0) return <MatchFailures id={id} failures={failures} />
  if (!match) return <LoadError error={error} />

  const {
    status,
    teams,
    left,
    webhook,
    code,
    host,
    start_error: startError,
    settings = null,
    summary = null,
    profiles = [],
  } = match
  const hasEnded = status === 'ended'
  const isActive = !hasEnded && status !== 'void'
  return (
    <section class="panel stack">
      <div>
        <h2>
          {title} <span class="number session-id">{match.match_id}</span>
        </h2>
        {match.queue} · {match.region} · {match.async && `${labels.async} · `}
        {match.private && `${labels.private} · `}
        <MatchStatus match={match} hasFailed={failures.length > 0} />
      </div>
      <LoadError error={error} />
      {failures.length > 0 && <MatchFailures id={match.match_id} failures={failures} />}
      {status === 'lobby' && startError && <p class="warning">{labels.startError[startError]}</p>}
      <dl class="match-fields">
        {teams.map((team, index) => (
          <div key={index}>
            <dt class="quiet">{labels.team(index + 1)}</dt>
            {team.length === 0 && <dd class="quiet">{labels.emptyTeam}</dd>}
            {team.map((userId) => (
              <dd key={userId}>
                <a href={playerUrl(userId)}>
                  <bdi>{userId}</bdi>
                </a>{' '}
                {left.includes(userId) && <span class="quiet">{labels.left}</span>}
                {userId === host && <span class="quiet">{labels.host}</span>}{' '}
                {match.turn?.includes(userId) && <span class="good">{labels.turn}</span>}
                {status === 'lobby' && match.ready?.includes(userId) && (
                  <span class="good">{labels.ready}</span>
                )}
              </dd>
            ))}
          </div>
        ))}
      </dl>
      <dl class="match-fields">
        {code && <Field name={labels.code} value={code} />}
        {match.started_at && <Field name={labels.started} value={formatDateTime(match.started_at)} />}
        {match.deadline_at && <Field name={labels.deadline} value={formatDateTime(match.deadline_at)} />}
        {isActive && match.backfill && <Field name={labels.backfill} value={labels.backfillOpen} />}
        {hasEnded && <Field name={labels.ended} value={formatDateTime(match.ended_at)} />}
        {hasEnded && webhook && <Field name={labels.webhook} value={labels.webhookState[webhook]} />}
      </dl>
      <Epochs match={match} />
      {hasEnded && (
        <div>
          <h2>{labels.result}</h2>
          {match.result === null ? (
            <span class="quiet">{labels.noResult}</span>
          ) : (
            <JsonBlock value={match.result} label={labels.result} />
          )}
        </div>
      )}
      <PendingTask match={match} />
      {summary !== null && <JsonField name={labels.summary} value={summary} />}
      {status !== 'lobby' && status !== 'void' && <MatchState match={match} viewerId={viewerId} />}
      {match.log_bytes !== undefined && <MatchLog path={path} match={match} />}
      {settings !== null && <JsonField name={labels.settings} value={settings} />}
      {profiles.length > 0 && <JsonField name={labels.profiles} value={profiles} />}
      {isActive && !isReadOnly.value && <Actions path={path} match={match} />}
    </section>
  )
}

function Field({ name, value }: { readonly name: string; readonly value: string }) {
  return (
    <div>
      <dt class="quiet">{name}</dt>
      <dd>{value}</dd>
    </div>
  )
}

function JsonField({ name, value }: { readonly name: string; readonly value: unknown }) {
  return (
    <div>
      <h2>{name}</h2>
      <JsonBlock value={value} label={name} />
    </div>
  )
}

function PendingTask({ match: { task } }: { readonly match: Match }) {
  if (!task) return null

  const { input, attempt, created_at: createdAt, waits_for_move: waitsForMove } = task
  const age = formatAge(Date.now() - Date.parse(createdAt), strings.locale)
  return (
    <div>
      <h2>{labels.task}</h2>
      <p class={waitsForMove || attempt > 1 ? 'warning' : 'quiet'}>
        {waitsForMove ? labels.taskWaits(age) : labels.taskStatus(age, attempt)}
      </p>
      <JsonBlock value={input} label={labels.task} />
    </div>
  )
}

function Epochs({ match: { epochs, epoch: current, status } }: { readonly match: Match }) {
  if (!epochs) return null
  const outcome = (epoch: number, isAllocated: boolean) => {
    if (isAllocated) return epoch === current ? 'allocated' : 'replaced'
    return epoch === current && status === 'placing' ? 'pending' : 'failed'
  }
  return (
    <div class="scrolls" tabIndex={0}>
      <Table
        columns={labels.epochColumns}
        layout="compact"
        rows={epochs.map(({ epoch, region, started_at: startedAt, allocated }) => ({
          key: epoch,
          cells: [
            epoch,
            region,
            formatTime(Date.parse(startedAt)),
            labels.epochOutcome[outcome(epoch, allocated)],
          ],
        }))}
      />
    </div>
  )
}

function Actions({ path, match }: { readonly path: string; readonly match: Match }) {
  const { status, epoch } = match
  const isLobby = status === 'lobby'
  const post = (action: string, body: object) => {
    // Even if authentication is off, only a running shared-state match can be ended without a token.
    if (isLobby || !('state' in match)) requireToken()
    return callApi('POST', `${path}/${action}`, body)
  }
  return (
    <div class="buttons">
      {status === 'running' && epoch !== undefined && (
        // A new epoch closes the prompt, so that a late confirmation cannot replace the next game server.
        <Action key={epoch} confirmation={labels.confirmFailOver} act={() => post('unreachable', { epoch })}>
          {labels.failOver}
        </Action>
      )}
      {/* A start closes the prompt, so that a confirmation for a lobby cannot end a running match. */}
      <Action
        key={String(isLobby)}
        kind="danger"
        confirmation={isLobby ? labels.confirmEndLobby : labels.confirmEnd}
        act={() => post('end', {})}
      >
        {isLobby ? labels.endLobby : labels.end}
      </Action>
    </div>
  )
}
