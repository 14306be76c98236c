import type { ChatMessage, GameSession, GameTypes } from '../index.ts'
import { useSubscription } from './use-subscription.ts'

const MAX_MESSAGES = 100
const NO_MESSAGES: readonly never[] = []

/** A message that `useChat()` returns. */
export interface KeyedChatMessage extends ChatMessage {
  /** Identifies the message in the list. Use it as React's `key`. */
  readonly key: number
}

/**
 * Returns the last 100 chat messages that have arrived since the component mounted, oldest first. The list continues
 * from a lobby through its match and rematches, and starts over with any other match.
 *
 * @param session Pass `undefined` while connecting or in offline play. The list is then empty.
 * @example
 * ```tsx
 * const messages = useChat(session)
 * return messages.map(({ key, text }) => <p key={key}>{text}</p>)
 * ```
 */
export function useChat<Game extends GameTypes>(
  session: GameSession<Game> | undefined,
): readonly KeyedChatMessage[] {
  const [{ messages }] = useSubscription<{ messages: KeyedChatMessage[]; error: undefined }>(
    async (update, signal) => {
      if (!session) return

      const stop = followChat(session, (latest) => update({ messages: latest }))
      signal.addEventListener('abort', stop)
    },
    [session],
  )

  return messages ?? NO_MESSAGES
}

/**
 * A match can arrive over HTTP while its messages arrive on the socket, so either can overtake the other. Each message
 * is therefore kept, and is shown only while its match belongs to the conversation.
 */
function followChat<Game extends GameTypes>(
  session: GameSession<Game>,
  show: (messages: KeyedChatMessage[]) => void,
): () => void {
  let received: KeyedChatMessage[] = []
  let nextKey = 0
  /** Empty until the first `match` event. A page that reloads after the end can get messages without that event. */
  let matchIds: string[] = []
  const isShown = ({ matchId }: ChatMessage) => matchIds.length === 0 || matchIds.includes(matchId)

  const removers = [
    session.on('match', ({ id, rematchOf = id }) => {
      matchIds = matchIds.includes(rematchOf) ? [...matchIds, id] : [rematchOf, id]
      received = received.filter(isShown)
      show(received)
    }),
    session.on('chat', (message) => {
      received = [...received, { ...message, key: nextKey++ }].slice(-MAX_MESSAGES)
      show(received.filter(isShown))
    }),
  ]
  return () => removers.forEach((remove) => remove())
}
