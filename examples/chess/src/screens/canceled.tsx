import { useAction } from '../hooks/use-action.ts'
import { useSavedName } from '../hooks/use-saved-name.ts'
import type { Router } from '../router.ts'
import type { ChessSession } from '../types.ts'
import { Alert } from '../ui/alert.tsx'

interface Props {
  session: ChessSession
  queue: string
  router: Router
}

/** Offers a new daily game at the same pace to a player whose opponent left before moving. */
export function Canceled({ session, queue, router }: Props) {
  const [name] = useSavedName()
  const { run, isPending, error } = useAction()
  const search = () => run(session.play(queue, { profile: { name } }).then((next) => router.showDaily(next)))

  return (
    <div className="card">
      <h2>Your opponent left before moving</h2>
      <p className="hint">The game was canceled, and it does not count.</p>
      <Alert message={error} />
      <button className="button primary" disabled={isPending} onClick={search}>
        {isPending ? 'Looking for an opponent…' : 'Find another opponent'}
      </button>
    </div>
  )
}
