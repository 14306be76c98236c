import { createContext, type ReactNode } from 'react'
import { Piece } from '../board/piece.tsx'
import { OfflineLink } from './offline-link.tsx'

const CONNECTION_LABELS = {
  connecting: 'Connecting…',
  live: 'Online',
  reconnecting: 'Reconnecting…',
  offline: 'Offline',
}

export type Connection = keyof typeof CONNECTION_LABELS

export const ConnectionContext = createContext<Connection | undefined>(undefined)

interface Props {
  connection?: Connection
  navigation?: ReactNode
  children: ReactNode
}

export function Page({ connection, navigation, children }: Props) {
  return (
    <ConnectionContext value={connection}>
      <header>
        {navigation}
        <h1>
          <Piece color="w" type="n" /> Chess
        </h1>
        {connection && (
          <p className="connection" aria-live="polite" data-live={connection === 'live'}>
            {CONNECTION_LABELS[connection]}
          </p>
        )}
      </header>
      <main>{children}</main>
    </ConnectionContext>
  )
}

export function Connecting() {
  return (
    <Page connection="connecting">
      <div className="connecting">
        <div className="spinner" />
        <OfflineLink />
      </div>
    </Page>
  )
}
