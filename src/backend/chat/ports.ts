/** Why an accepted message can fail to reach a recipient. docs/operate/troubleshooting.md explains each reason. */
export const CHAT_DROP_REASONS = [
  'outbox_full',
  'unacknowledged',
  'overloaded',
  'match_chat',
  'slow_socket',
  'not_connected',
] as const

export interface ChatMetrics {
  /** A message has one copy for each recipient. */
  chatDropped(reason: (typeof CHAT_DROP_REASONS)[number], copies: number): void
}
