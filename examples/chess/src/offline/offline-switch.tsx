import { lazy, type ReactNode, Suspense, useSyncExternalStore } from 'react'
import { isOfflinePage } from '../links.ts'
import { Failure } from '../screens/failure.tsx'
import { Page } from '../ui/page.tsx'

/** An online player downloads neither the rules nor the computer. */
const OfflineApp = lazy(() => import('./offline-app.tsx').catch(() => ({ default: DownloadFailure })))

/** Shows the offline game instead of its children while the address ends in `#offline`. */
export function OfflineSwitch({ children }: { children: ReactNode }) {
  const isOffline = useSyncExternalStore(followAddress, isOfflinePage)
  if (!isOffline) return children

  return (
    <Suspense fallback={<Loading />}>
      <OfflineApp />
    </Suspense>
  )
}

function followAddress(onChange: () => void) {
  addEventListener('popstate', onChange)
  return () => removeEventListener('popstate', onChange)
}

function Loading() {
  return (
    <Page>
      <div className="spinner" />
    </Page>
  )
}

function DownloadFailure() {
  return <Failure message="The offline game could not be downloaded. Check your connection, and try again." />
}
