import { describeTimeControl, readTimeControl } from '../../shared/time-controls.ts'
import { useAction } from '../hooks/use-action.ts'
import { inviteLink } from '../links.ts'
import type { ChessMatch } from '../types.ts'
import { Alert } from '../ui/alert.tsx'
import { Banner } from '../ui/banner.tsx'
import { ShareLink } from '../ui/share-link.tsx'

/** A daily game starts by itself when its second seat is taken, whether or not this page is open. */
export function DailyLobby({ match, onClose }: { match: ChessMatch; onClose: () => void }) {
  const { run, isPending, error } = useAction()
  const timeControl = readTimeControl(match)
  const [title, start] = describe(match)

  return (
    <div className="card">
      <Banner />
      <hgroup>
        <h2>{title}</h2>
        {timeControl && <p className="offer">{describeTimeControl(timeControl)}</p>}
      </hgroup>
      <p className="hint">The game starts when {start}. You do not have to wait here.</p>
      {match.code && <ShareLink label="Invite link" url={inviteLink(match.code)} />}
      <Alert message={error} />

      <div className="buttons">
        <button className="button" disabled={isPending} onClick={() => run(match.leave().then(onClose))}>
          Cancel game
        </button>
        <button className="button primary" onClick={onClose}>
          Done
        </button>
      </div>
    </div>
  )
}

function describe({ code, rematchOf }: ChessMatch): [title: string, start: string] {
  if (code) return ['Play with a friend', 'your friend accepts this invitation']
  if (rematchOf) return ['Rematch offered', 'your opponent accepts']
  return ['Waiting for an opponent', 'the next player chooses this pace']
}
