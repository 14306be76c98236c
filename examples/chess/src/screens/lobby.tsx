import { useMatch } from '@gamemesh/client/react'
import { readName } from '../../shared/profile.ts'
import { readTimeControl, TIME_CONTROLS } from '../../shared/time-controls.ts'
import { useAction } from '../hooks/use-action.ts'
import { inviteLink } from '../links.ts'
import type { ChessMatch } from '../types.ts'
import { Alert } from '../ui/alert.tsx'
import { ShareLink } from '../ui/share-link.tsx'
import { Closed } from './closed.tsx'
import { TimeControlPicker } from './time-control-picker.tsx'
import './lobby.css'

interface Props {
  match: ChessMatch
  code: string
  userId: string
  onClose: () => void
}

export function Lobby({ match, code, userId, onClose }: Props) {
  const { players, host, away, settings, ended } = useMatch(match)
  const { run, isPending, error } = useAction()
  if (ended) return <Closed title="This invitation has expired" onClose={onClose} />

  const isHost = host === userId
  const me = players.find((player) => player.userId === userId)
  const friend = players.find((player) => player.userId !== userId)
  const canStart = friend?.ready && away.length === 0 && !isPending

  async function start() {
    await match.updateLobby({ ready: true })
    await match.start()
  }

  return (
    <div className="card">
      <h2>Play with a friend</h2>
      <ShareLink label="Invite link" url={inviteLink(code)} />
      <TimeControlPicker
        legend="Minutes + seconds per move"
        options={TIME_CONTROLS}
        value={readTimeControl({ queue: match.queue, settings })?.id}
        disabled={!isHost}
        onChange={({ id }) => run(match.updateLobby({ settings: { timeControl: id } }))}
      />
      <Roster players={players} host={host} away={away} />
      <Alert message={error} />

      <div className="buttons">
        <button className="button" onClick={() => run(match.leave())}>
          Leave
        </button>
        {isHost ? (
          <button className="button primary" disabled={!canStart} onClick={() => run(start())}>
            Start the game
          </button>
        ) : (
          <button
            className={me?.ready ? 'button' : 'button primary'}
            onClick={() => run(match.updateLobby({ ready: !me?.ready }))}
          >
            {me?.ready ? 'I’m not ready' : 'I’m ready'}
          </button>
        )}
      </div>
    </div>
  )
}

function Roster({ players, host, away }: Pick<ChessMatch, 'players' | 'host' | 'away'>) {
  function describe(userId: string, ready: boolean) {
    if (away.includes(userId)) return 'Away'
    if (userId === host) return 'Host'
    return ready ? 'Ready' : 'Not ready'
  }

  return (
    <ul className="roster" aria-label="Players" aria-live="polite">
      {players.map(({ userId, profile, ready }) => (
        <li key={userId}>
          <strong>{readName(profile)}</strong>
          <span className="hint" data-ready={ready && !away.includes(userId)}>
            {describe(userId, ready)}
          </span>
        </li>
      ))}
      {players.length < 2 && <li className="hint">Waiting for your friend to open the link…</li>}
    </ul>
  )
}
