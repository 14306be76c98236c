import { lazy, StrictMode, Suspense } from 'react'
import { createRoot } from 'react-dom/client'
import { App } from './app.tsx'

// Only offline play needs the rules and Gamemesh's engine in the page.
const Offline = lazy(() => import('./offline.tsx'))
const isOffline = new URLSearchParams(location.search).has('offline')

createRoot(document.body).render(
  <StrictMode>
    <main>
      <h1>Gem Auction</h1>
      <Suspense>{isOffline ? <Offline /> : <App />}</Suspense>
    </main>
  </StrictMode>,
)
