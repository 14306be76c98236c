import { watchedId } from '../links.ts'
import { Alert } from '../ui/alert.tsx'
import { Page } from '../ui/page.tsx'

export function Failure({ message }: { message: string }) {
  return (
    <Page>
      <div className="card">
        <h2>{watchedId ? 'You cannot watch this game' : 'You cannot play right now'}</h2>
        <Alert message={message} />
        <button className="button primary" onClick={() => location.reload()}>
          Try again
        </button>
        {watchedId && (
          <a className="button" href="/">
            Play a game
          </a>
        )}
      </div>
    </Page>
  )
}
