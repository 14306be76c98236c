// The backend's part of the public API. See docs/build/hooks.md.
export type { Logger } from '../base/logger-port.ts'
export type { Caller, Role } from '../platform/http/callers.ts'
export { ConfigError, loadConfig, type ServerConfig } from './config/server-config.ts'
export type {
  BeforeChat,
  BeforeStart,
  BeforeTicket,
  ChatAttempt,
  MatchEndedEvent,
  MatchEvent,
  MatchTurnEvent,
  OnMatchEvent,
  OnSessionEvent,
  SessionEvent,
  StartAttempt,
  TicketAttempt,
  TicketChanges,
} from './hooks.ts'
export type {
  Rules,
  RulesContext,
  RulesEvent,
  RulesLogEntry,
  RulesOutcome,
  RulesPlayer,
  RulesSecret,
} from './matches/rules/rules.ts'
export type { AnswerOf, OnTask, TaskOf, TaskRequest } from './matches/tasks/on-task.ts'
export {
  createServer,
  type RouteContext,
  type RouteMiddleware,
  type Server,
  type ServerOptions,
} from './server.ts'
export type { Session } from './sessions/session.ts'
