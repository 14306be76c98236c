import { isOfflinePage, OFFLINE_LINK, watchedId } from '../links.ts'

export function OfflineLink() {
  if (watchedId || isOfflinePage()) return null

  return (
    <a className="button" href={OFFLINE_LINK}>
      Play offline
    </a>
  )
}
