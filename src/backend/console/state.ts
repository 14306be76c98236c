import type { MeshView } from '../regions/mesh-port.ts'

/**
 * What a server tells the console in the browser, which is `web/console`. Each message is one whole part of the state. The browser
 * puts it into words.
 */
export type ConsoleMessage =
  | { readonly type: 'cluster'; readonly cluster: Cluster }
  /** At first all that the server remembers, then new ones. */
  | { readonly type: 'events'; readonly events: readonly ConsoleEvent[] }
  | { readonly type: 'demo'; readonly demo: DemoState }
  | { readonly type: 'views'; readonly views: readonly MeshView[] }

export interface Cluster {
  readonly server: {
    readonly region: string
    readonly role: 'main' | 'regional'
    readonly version: string
  }
  readonly regions: readonly ConsoleRegion[]
  readonly servers: readonly ConsoleServer[]
}

export interface ConsoleRegion {
  readonly region: string
  readonly status: 'up' | 'draining' | 'away'
  readonly instances: number
  /** Absent until a server has counted them. */
  readonly sessions?: number
  /** Absent: no limit. */
  readonly capacity?: number
  readonly latitude?: number
  readonly longitude?: number
}

export interface ConsoleServer {
  readonly name: string
  readonly role?: 'main' | 'regional'
  readonly region?: string
  readonly status: 'alive' | 'suspect' | 'dead' | 'left'
  readonly isSelf: boolean
  /** Where a browser opens its console. */
  readonly url?: string
}

export type ConsoleEvent = { readonly atMs: number } & (
  | { readonly kind: 'away' | 'back' | 'drained' | 'released' | 'new'; readonly region: string }
  | { readonly kind: 'moved'; readonly from: string; readonly to: string; readonly sessions: number }
  | DemoEvent
)

export type DemoEvent =
  | { readonly kind: 'came'; readonly players: Readonly<Record<string, number>> }
  | { readonly kind: 'went'; readonly players: number }
  | { readonly kind: 'killed'; readonly region: string; readonly players: number }
  | {
      readonly kind: 'moved on'
      readonly region: string
      readonly players: number
      readonly longestPauseMs: number
    }

/** The demonstration under `npm start`: real clients, which play in a process of their own. */
export interface DemoState {
  /** Regions that were killed and are held down. */
  readonly down: readonly string[]
  readonly players: readonly DemoPlayer[]
  /** Since the players came: scores that were stored, and those without an answer for ten seconds. */
  readonly answers: number
  readonly unanswered: number
  /** Sessions that another server no longer finds. */
  readonly lost: number
  readonly moved: number
  readonly longestPauseMs: number
  /** One for each second, the last one last: the median and the longest answer time. */
  readonly answerTimes: readonly AnswerTimes[]
  /** The last region that was killed while it had players. */
  readonly kill?: Kill
}

export interface DemoPlayer {
  readonly id: string
  readonly userId: string
  readonly sessionId: string
  /** The region in which the session began. */
  readonly began: string
  readonly region: string
  readonly isLive: boolean
}

export type AnswerTimes = readonly [atMs: number, medianMs: number, longestMs: number]

export interface Kill {
  readonly region: string
  readonly atMs: number
  /** The players that were there. */
  readonly players: readonly string[]
}

export type DemoCommand =
  | { readonly do: 'play'; readonly players: number }
  | { readonly do: 'kill' | 'start'; readonly region: string }
