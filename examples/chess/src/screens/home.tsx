import { useState } from 'react'
import type { Level } from '../../shared/computer.ts'
import { MAX_NAME_LENGTH } from '../../shared/profile.ts'
import {
  AGAINST_COMPUTER,
  DAILY_QUEUES,
  describeTimeControl,
  LIVE_QUEUE,
  QUICK_PLAY,
} from '../../shared/time-controls.ts'
import { isTemporary } from '../errors.ts'
import { useAction } from '../hooks/use-action.ts'
import { useSavedName } from '../hooks/use-saved-name.ts'
import { forgetInvite, inviteCode, seat } from '../links.ts'
import { GameList } from '../list/game-list.tsx'
import type { Router } from '../router.ts'
import type { ChessMatch, ChessSession, GameEntry } from '../types.ts'
import { Alert } from '../ui/alert.tsx'
import { Banner } from '../ui/banner.tsx'
import { LevelButtons } from '../ui/level-buttons.tsx'
import { OfflineLink } from '../ui/offline-link.tsx'
import { TimeControlPicker } from './time-control-picker.tsx'

const LIVE = { queue: LIVE_QUEUE, id: 'Live', label: 'right now' }
const PACES = [LIVE, ...Array.from(DAILY_QUEUES, ([queue, { id }]) => ({ queue, id, label: 'per move' }))]

interface Props {
  session: ChessSession
  games: readonly GameEntry[] | undefined
  router: Router
  setIsLobbyHidden: (isHidden: boolean) => void
}

export function Home({ session, games, router, setIsLobbyHidden }: Props) {
  const [name, setName] = useSavedName()
  const [pace, setPace] = useState(LIVE)
  const [search, setSearch] = useState<AbortController>()
  const { run, isPending, error } = useAction()
  const enter = (request: Promise<ChessMatch>) => run(request.then((match) => router.showDaily(match)))
  const profile = { name }
  const code = inviteCode()

  function quickPlay() {
    const controller = new AbortController()
    setSearch(controller)
    enter(
      session.play(pace.queue, { profile, signal: controller.signal }).finally(() => setSearch(undefined)),
    )
  }

  /** The rules give the empty seat to the computer when a host starts a lobby alone. */
  async function playComputer(level: Level) {
    setIsLobbyHidden(true)
    try {
      const match = await session.createLobby(pace.queue, { profile })
      await match.updateLobby({ settings: { level, timeControl: AGAINST_COMPUTER.id } })
      await match.start()
      return match
    } finally {
      setIsLobbyHidden(false)
    }
  }

  async function join(lobbyCode: string) {
    try {
      const match = await session.joinLobby(lobbyCode, { profile })
      forgetInvite()
      return match
    } catch (thrown) {
      // After an outage, the player needs the invitation to try again.
      if (!isTemporary(thrown)) forgetInvite()
      throw thrown
    }
  }

  if (search) return <Searching isLive={pace === LIVE} onCancel={() => search.abort()} />

  const nameField = (
    <label className="field">
      Your name
      <input
        value={name}
        maxLength={MAX_NAME_LENGTH}
        placeholder="Anonymous"
        autoComplete="nickname"
        onChange={(event) => setName(event.target.value)}
      />
    </label>
  )

  if (code) {
    return (
      <div className="card">
        <Banner />
        <h2>You are invited to play</h2>
        <Alert message={error} />
        {nameField}
        <button className="button primary" disabled={isPending} onClick={() => enter(join(code))}>
          Join the game
        </button>
      </div>
    )
  }

  return (
    <div className="home">
      <div className="card">
        <h2>Play chess online</h2>
        <Alert message={error} />
        {nameField}
        <TimeControlPicker legend="Pace" options={PACES} value={pace.id} onChange={setPace} />

        <div className="buttons">
          <button className="button primary" disabled={isPending} onClick={quickPlay}>
            Quick play <small>{pace === LIVE ? describeTimeControl(QUICK_PLAY) : 'Against anyone'}</small>
          </button>
          <button
            className="button"
            disabled={isPending}
            onClick={() => enter(session.createLobby(pace.queue, { profile }))}
          >
            Invite a friend <small>Send a link</small>
          </button>
        </div>

        <LevelButtons
          legend="Or play the computer"
          disabled={isPending}
          onChoose={(level) => enter(playComputer(level))}
        />
        <OfflineLink />
      </div>

      {games && <GameList games={games} userId={session.userId} router={router} />}
    </div>
  )
}

function Searching({ isLive, onCancel }: { isLive: boolean; onCancel: () => void }) {
  return (
    <div className="card">
      <div className="spinner" />
      <h2>Looking for an opponent…</h2>
      {isLive && <p className="hint">If nobody comes in ten seconds, you play the computer.</p>}
      <a className="hint" href={`/?seat=${seat + 1}`} target="_blank">
        Play against yourself in a new tab
      </a>
      <button className="button" autoFocus onClick={onCancel}>
        Cancel
      </button>
    </div>
  )
}
