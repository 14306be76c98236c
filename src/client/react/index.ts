// The public API of `@gamemesh/client/react`. The main entry point never imports this folder, so it needs no React.
export type { Search } from './search.ts'
export { type KeyedChatMessage, useChat } from './use-chat.ts'
export { type GuestResult, useGuest } from './use-guest.ts'
export { type LobbiesResult, useLobbies } from './use-lobbies.ts'
export { type LogResult, useLog } from './use-log.ts'
export { type MatchFields, useMatch } from './use-match.ts'
export { useMatchTime } from './use-match-time.ts'
export { type Login, type SessionResult, useSession } from './use-session.ts'
