import { z } from 'zod'
import type { ConsoleFeeds, Demo } from '../console/console-feeds.ts'
import type { DemoCommand } from '../console/state.ts'
import { RequestRejectedError } from '../../platform/http/problems.ts'
import type { Route } from '../../platform/http/router.ts'
import { regionName } from './schemas/session.ts'
import { validated } from './common.ts'

/** The WebSocket of the pages in `web/console`. */
export const CONSOLE_PATH = '/api/console'
const MAX_DEMO_PLAYERS = 200

export function consoleRoute(feeds: Pick<ConsoleFeeds, 'admit'>): Route {
  return {
    method: 'GET',
    path: CONSOLE_PATH,
    callers: ['region', 'operator'],
    tokenMayFollow: true,
    rejectsHead: true,
    handle({ caller, raw }) {
      if (!raw.isUpgrade) throw new RequestRejectedError('upgrade_required', 'connect with a WebSocket')
      return { status: 101, accept: feeds.admit(caller) }
    },
  }
}

const demoRequest = z.discriminatedUnion('do', [
  z.object({ do: z.literal('play'), players: z.int().min(0).max(MAX_DEMO_PLAYERS) }),
  z.object({ do: z.enum(['kill', 'start']), region: regionName }),
])

/** The buttons of the demonstration. Only under `gamemesh up`. */
export function demoRoute(demo: Demo): Route {
  return {
    method: 'POST',
    path: '/api/demo',
    callers: ['operator'],
    takes: 'object',
    handle({ body }) {
      demo.send(validated(demoRequest, body) satisfies DemoCommand)
      return { status: 200, body: {} }
    },
  }
}
