import type { Link, SilenceEvent } from './link.ts'

/** `link` is the current socket, which carries the game's messages. `sinceMs` is when that socket stopped working. */
export type State =
  /** There is no current socket. The client is searching for a server. */
  | { readonly name: 'offline'; readonly link?: never }
  | { readonly name: 'live'; readonly link: Link }
  /**
   * A ping is overdue. The client is searching for a server, but keeps the socket open, so that the player stays
   * connected if the server was only slow.
   */
  | { readonly name: 'silent'; readonly link: Link; readonly sinceMs: number }
  /**
   * The silence has lasted, so the game has been notified that the client is reconnecting. The socket still stays open
   * for a while. If a saturated server lost all of its sockets after one long stall, their reconnects would keep it
   * saturated for much longer.
   */
  | { readonly name: 'unresponsive'; readonly link: Link }
  /**
   * The server responds to pings but does not save the score, so it may be cut off from the store. The client is
   * sending the score to other servers on trial sockets. It switches only to a server that saves the score or sends
   * `busy`, and so stays where it is if the store has stalled for all servers.
   */
  | { readonly name: 'stalled'; readonly link: Link; readonly sinceMs: number }
  | { readonly name: 'closed'; readonly link?: never }

export type Event =
  /** A connection attempt succeeded. */
  | { readonly type: 'connected'; readonly link: Link }
  /** The current socket closed. */
  | { readonly type: 'lost' }
  | SilenceEvent
  /** A message arrived on the current socket. */
  | { readonly type: 'received' }
  | { readonly type: 'scoreOverdue'; readonly sinceMs: number }
  /** The current server saved or rejected a score, or sent `busy`. */
  | { readonly type: 'scoreHandled' }
  /** The game or a server ended the connection for good. */
  | { readonly type: 'ended' }

/** Returns the current socket, unless the game has been notified that it is lost. */
export function workingLink({ name, link }: State): Link | undefined {
  return name === 'unresponsive' ? undefined : link
}

/** Defines every transition of a connection. Returns `state` itself if the event changes nothing. */
export function nextState(state: State, event: Event): State {
  if (state.name === 'closed') return state
  switch (event.type) {
    case 'connected':
      return { name: 'live', link: event.link }
    case 'lost':
      return { name: 'offline' }
    case 'pingOverdue':
      return state.link ? { name: 'silent', link: state.link, sinceMs: event.sinceMs } : state
    case 'silenceLasted':
      return state.name === 'silent' ? { name: 'unresponsive', link: state.link } : state
    case 'received':
      return state.name === 'silent' || state.name === 'unresponsive'
        ? { name: 'live', link: state.link }
        : state
    case 'scoreOverdue':
      return state.name === 'live' ? { name: 'stalled', link: state.link, sinceMs: event.sinceMs } : state
    case 'scoreHandled':
      return state.name === 'stalled' ? { name: 'live', link: state.link } : state
    default:
      return { name: 'closed' }
  }
}
