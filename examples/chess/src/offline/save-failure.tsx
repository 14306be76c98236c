import { describeError, errorCode } from '../errors.ts'
import { Closed } from '../screens/closed.tsx'
import { Alert } from '../ui/alert.tsx'

interface Props {
  error: unknown
  onResume: () => void
  onNewGame: () => void
  onPlayWithoutSaving: () => void
}

export function SaveFailure({ error, onResume, onNewGame, onPlayWithoutSaving }: Props) {
  const code = errorCode(error)
  const message = describeError(error)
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
