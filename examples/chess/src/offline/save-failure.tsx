import { describeError, errorCode } from '../errors.ts'
import { Closed } from '../screens/closed.tsx'
import { Alert } from '../ui/alert.tsx'

/** The default messages suggest a reload, which needs a network. */
const MESSAGES = {
  save_conflict: 'This game was opened in another tab.',
  save_failed: 'The game cannot be saved, because the browser’s storage is full or blocked.',
}

interface Props {
  error: unknown
  onResume: () => void
  onNewGame: () => void
  onPlayWithoutSaving: () => void
}

export function SaveFailure({ error, onResume, onNewGame, onPlayWithoutSaving }: Props) {
  const code = errorCode(error)
  const message = describeError(error, MESSAGES)
  if (code !== 'save_conflict' && code !== 'save_failed')
    return <Closed title="This game cannot be opened" message={message} onClose={onNewGame} />

  return (
    <div className="card">
      <h2>The game has stopped</h2>
      <Alert message={message} />
      <button className="button primary" onClick={onResume}>
        {code === 'save_conflict' ? 'Continue here' : 'Try again'}
      </button>
      {code === 'save_failed' && (
        <button className="button" onClick={onPlayWithoutSaving}>
          New game without saving
        </button>
      )}
    </div>
  )
}
