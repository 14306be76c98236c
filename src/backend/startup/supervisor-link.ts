import type { Demo } from '../console/console-feeds.ts'
import { isSupervised } from '../../platform/config/env.ts'
import type { DemoCommand, DemoEvent, DemoState } from '../console/state.ts'

export type SupervisorMessage = { readonly demo: DemoState } | { readonly event: DemoEvent }

export const NO_DEMO: DemoState = {
  down: [],
  players: [],
  scores: 0,
  unacknowledged: 0,
  longestPauseMs: 0,
  responseTimes: [],
}

/**
 * Connects the main server to the `gamemesh up` supervisor, which runs the demo. The server sends commands over IPC,
 * and the supervisor sends back the demo's state and events.
 */
export function linkToSupervisor(): Demo | undefined {
  if (!isSupervised() || !process.send) return undefined
  let state = NO_DEMO
  let notify: (event: DemoEvent) => void = () => {}
  process.on('message', (message: SupervisorMessage) => {
    if ('demo' in message) state = message.demo
    else notify(message.event)
  })
  // The IPC channel must not keep the process alive.
  process.channel?.unref()
  return {
    get state() {
      return state
    },
    // Without the callback, sending after the supervisor has disconnected would crash this process.
    send: (command: DemoCommand) => void process.send?.(command, () => {}),
    onEvent: (listener) => (notify = listener),
  }
}
