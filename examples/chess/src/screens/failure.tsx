import { watchedId } from '../links.ts'
import { Alert } from '../ui/alert.tsx'
import { OfflineLink } from '../ui/offline-link.tsx'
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
        <OfflineLink />
        {watchedId && (
          <a className="button" href="/">
            Play a game
          </a>
        )}
      </div>
    </Page>
  )
}
