import { useState } from 'react'
import { MAX_NAME_LENGTH } from '../../shared/profile.ts'
import { QUICK_PLAY } from '../../shared/time-controls.ts'
import { Piece } from '../board/piece.tsx'
import { isTemporary } from '../errors.ts'
import { useAction } from '../hooks/use-action.ts'
import { useSavedName } from '../hooks/use-saved-name.ts'
import { forgetInvite, inviteCode, seat } from '../links.ts'
import type { ChessSession } from '../types.ts'
import { Alert } from '../ui/alert.tsx'

const QUEUE = 'chess'

export function Home({ session }: { session: ChessSession }) {
  const [name, setName] = useSavedName()
  const [search, setSearch] = useState<AbortController>()
  const { run, isPending, error } = useAction()
  const profile = { name }
  const code = inviteCode()

  function quickPlay() {
    const controller = new AbortController()
    setSearch(controller)
    run(session.play(QUEUE, { profile, signal: controller.signal }).finally(() => setSearch(undefined)))
  }

  async function join(lobbyCode: string) {
    try {
      await session.joinLobby(lobbyCode, { profile })
      forgetInvite()
    } catch (thrown) {
      // After an outage, the player needs the invitation to try again.
      if (!isTemporary(thrown)) forgetInvite()
      throw thrown
    }
  }

  if (search) return <Searching onCancel={() => search.abort()} />

  return (
    <div className="card">
      <Banner />
      <h2>{code ? 'You are invited to play' : 'Play chess online'}</h2>
      <Alert message={error} />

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

      {code ? (
        <button className="button primary" disabled={isPending} onClick={() => run(join(code))}>
          Join the game
        </button>
      ) : (
        <>
          <button className="button primary" disabled={isPending} onClick={quickPlay}>
            Quick play <small>{`${QUICK_PLAY.label} ${QUICK_PLAY.id} against anyone`}</small>
          </button>
          <button
            className="button"
            disabled={isPending}
            onClick={() => run(session.createLobby(QUEUE, { profile }))}
          >
            Invite a friend <small>Choose a time control, and send a link</small>
          </button>
        </>
      )}
    </div>
  )
}

function Banner() {
  return (
    <div className="banner">
      <Piece color="w" type="r" />
      <Piece color="w" type="q" />
      <Piece color="b" type="k" />
      <Piece color="b" type="b" />
      <Piece color="b" type="n" />
    </div>
  )
}

function Searching({ onCancel }: { onCancel: () => void }) {
  return (
    <div className="card">
      <div className="spinner" />
      <h2>Looking for an opponent…</h2>
      <a className="hint" href={`/?seat=${seat + 1}`} target="_blank">
        Play against yourself in a new tab
      </a>
      <button className="button" autoFocus onClick={onCancel}>
        Cancel
      </button>
    </div>
  )
}
