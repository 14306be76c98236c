import { z } from 'zod'
import { matchParams } from './match-requests.ts'
import { timestamp } from './session.ts'

const bugId = z.string().regex(/^[0-9]{1,10}$/, 'must be the bug_id of a listed failure')

export const failuresQuery = matchParams.partial()
export const failureParams = matchParams.extend({ bug_id: bugId })

/** Servers also send this to each other. */
export const rulesFailure = z.object({
  bug_id: bugId.describe('The same for failures of the same type of event on the same line.'),
  match_id: z.guid(),
  queue: z.string(),
  failed_at: timestamp,
  event: z.string().describe("The event's type, `view` or `spectate`, followed by its truncated fields."),
  message: z.string().describe('The truncated error message.'),
  source: z.string().optional().describe('The file and line. Absent for a timeout or an invalid result.'),
})
export type RulesFailure = z.infer<typeof rulesFailure>

export const failureList = z.object({
  failures: z.array(rulesFailure).describe('One failure of each bug, newest first.'),
  unresponsive_servers: z.array(z.string()).describe('The names of the servers whose failures are missing.'),
})
export type FailureList = z.infer<typeof failureList>

export const failedCall = z.object({
  call_json: z.string().describe('The argument of `replayCall` in `gamemesh/testing`, as JSON.'),
})
