/**
 * The rules that the fleet simulation checks, each named after its violation. A crash or a logged error also fails a
 * run, but neither is listed here, so a planted bug cannot name one as its rule.
 */
export type FleetRule =
  | RecoveryRule
  | ResponseRule
  | SessionRule
  | FeedRule
  | DeletionRule
  | TableRule
  | MatchRule
  | ClockRule
  | LogRule
  | LobbyListRule
  | ChatRule
  | AsyncRule
  | TaskRule
  | LivenessRule

type RecoveryRule =
  | 'a client request never completed'
  | 'a request failed long after the faults ended'
  | 'a server never finished handling a request'
  | "a member's only move was rejected for load"
  | 'a server was unhealthy without a fault of its own'
  | 'a main server has not discovered a region'
  | 'a drained or failed region still has active sessions'

type ResponseRule =
  | 'a request was rejected with an unexpected error'
  | 'an acknowledged session was not found'
  | 'a region with a lease was not found'
  | 'a request was rejected with session_ended, but the session is active'
  | 'a start was rejected, but the policy is not `reject`'
  | 'a rejection refers to a session that the user never had'
  | 'a rejection refers to a session that had already ended'
  | 'a retried start request was rejected as a conflict with the session that it had created'
  | "a start returned another user's session"
  | 'a start resumed a session that had ended'
  | 'a start resumed a session, but the policy is `replace`'
  | 'a response contains the wrong session'
  | 'a list contains a duplicate session'
  | 'an active list contains an ended session or a session from another region'
  | 'a list is missing an acknowledged session'

type SessionRule =
  | 'an acknowledged session was lost'
  | "a session's user, region or start time is inconsistent"
  | 'two starts returned 201 for the same session'
  | 'a start returned 201 for a session that already existed'
  | "a new session's ID does not match its idempotency key"
  | 'a retry with the same idempotency key returned a different session'
  | 'a retry with the same idempotency key was rejected'
  | 'a start reported that it had no effect, but it created a session'
  | 'a start without an idempotency key returned 200'
  | 'no start request was reported as creating the session'
  | 'an ended session is active again'
  | 'an ended session changed its status'
  | 'exited_at changed'
  | 'exited_at is earlier than started_at'
  | 'an ended session was reported as active'
  | 'a session ended without a request'
  | 'a session was reported as ended before any request ended it'
  | 'a session expired although expiry is disabled'
  | 'a session expired earlier than the `expires_at` in a heartbeat response'
  | 'a session did not expire exactly one TTL after its last activity'
  | 'a session was reported as expired too early'
  | 'a user has two active sessions'
  | 'two sessions of one user were active at the same time'
  | 'the stored times of two sessions of one user overlap'
  | 'a session relocated without a reason'
  | 'a response showed a session in a region that it had already left'
  | 'a start returned a session in a lost region'

type FeedRule =
  | 'a feed followed a session that does not exist'
  | 'a feed reported an acknowledged session as not found'
  | 'a feed sent an older version after a newer one'
  | 'a feed sent a session state that was never stored'
  | 'a session expired while its feed was open'
  | 'a feed did not relocate its session out of a lost region'
  | 'a feed sent an older score after a newer one'
  | "a feed did not deliver a player's latest score"
  | 'a client with an active session has no open feed'
  | "a feed did not deliver the session's final state"
  | 'a player has a score that was not sent'
  | 'an older score replaced a newer one'
  | 'an erased user has a score'
  | 'a saved score was lost'
  | 'a deleted score came back'

type DeletionRule =
  | 'a session was deleted, but not by erasure or retention'
  | 'an erasure did not delete a session'
  | 'an erased session was returned'
  | 'the feed of a deleted session is still open'
  | "a user's slot refers to a deleted session"
  | 'a deleted session still has a row'
  | 'an erasure did not delete an owner row'

type TableRule =
  | "the user's slot does not point to the active session"
  | "a user's session list has missing or extra entries"
  | 'a session was kept past the retention period'
  | 'a row in the sessions table does not match its session'
  | 'a row in sessions_by_region_and_user does not match its session'
  | "a session's relocation history does not match its epoch or region"
  | 'an expired session is still active'
  | 'an hour with active sessions is not in the index'
  | 'an active session list has missing or extra entries'
  | 'a row in sessions_by_region_and_user has no session'

type ClockRule =
  | 'match time decreased'
  | 'match time drifted without a fault'
  | 'an outage cost a turn'
  | 'a failover cost a turn'
  | 'a timer overtook a move that its server had read in time'
  | 'a timely move was rejected for load, and lost its turn'
  | 'a match was paused for longer than its move waited'
  | "a move's wait shortened the next turn"
  | 'a failover made a member away'
  | 'away and back do not alternate'
  | 'away does not match the sockets'
  | 'a timer did not fire after the faults ended'

type LogRule =
  | 'a log entry was never committed'
  | 'a log entry was leaked'
  | 'a log entry was repeated'
  | 'a log entry is missing'
  | 'a log entry is out of order'

type LobbyListRule =
  | 'an unlisted lobby was listed'
  | 'a list of lobbies has a user ID or a match ID'
  | 'a list of lobbies is wrong after the faults ended'

type ChatRule =
  | 'a player outside a match received its chat'
  | "a nonmember's chat was delivered"
  | 'a chat message was received twice'
  | 'a healthy cluster lost a chat message'

type AsyncRule =
  | "an open seat is missing from its player's list"
  | 'a player has two open seats in one match'
  | 'an open turn was never notified'
  | 'a notification does not match a committed turn'

type TaskRule =
  | 'a task was answered twice'
  | 'an answer was applied to another task'
  | 'a pending task was never answered'

type LivenessRule =
  | 'a session did not start in time'
  | 'a main server without the store did not forward a start'
  | 'strangers were not matched in time'
  | 'a move was not accepted in time'
  | 'a player did not see a turn in time'
  | 'a live timer fired late'
  | 'an asynchronous deadline fired late'
  | 'a task was not answered in time'
  | 'a turn was not notified in time'
  | 'a result was not delivered in time'
  | "a connected player's session ended"
  | 'a match was cut short'
  | 'a timer fired early'
  | 'a prompt player lost a turn'
  | 'a server without the store kept its player'
  | 'a healthy server was not ready'
  | 'a server did not recover from a clock jump'
  | "a server's time was wrong"

type MatchRule =
  | 'a write of a row expires before an earlier one'
  | 'a report replaced a live game server'
  | 'a match stopped waiting for a game server too early'
  | 'a request was rejected for no reason'
  | 'a player is stuck after the faults ended'
  | 'a player was not matched after the faults ended'
  | 'a result was delivered late'
  | 'a result was never delivered'
  | 'an erasure did not delete a ticket'
  | 'a matched ticket is waiting again'
  | 'a ticket has two outcomes'
  | "a player received another player's secret"
  | 'a roster changed'
  | 'an epoch has two game servers'
  | 'a match has two results'
  | 'the allocator received an epoch twice'
  | 'a player got a cooldown for no reason'
  | 'an acknowledged leave was lost'
  | 'an acknowledged result was dropped'
  | 'a stored result was rejected'
  | 'an acknowledged update was lost'
  | 'a rejected update was applied'
  | 'a new epoch missed an acknowledged save'
  | 'an update was applied twice'
  | 'an update was overwritten'
  | 'a state message hid another change'
  | "a move's response overtook its state"
  | 'a match has more members than seats'
  | 'a player was seated again without being allowed to rejoin'
  | 'a player changed teams during a match'
  | 'a stranger was seated in a private match'
  | 'a rematch has other players or teams'
  | 'a full rematch did not start'
  | 'a valid ticket was rejected'
  | 'a player is in two matches'
  | 'a match mixes queues or pools'
  | 'a party was split'
  | 'other servers would ignore a row'
  | 'the rules missed an event'
  | 'a batch differs from its moves applied one at a time'
  | 'a game server rejected a join token'
  | 'an acknowledged ready was lost'
  | 'an old epoch ended a match'
  | 'a request changed the wrong ticket'
  | 'two webhooks of a match differ'
  | 'a webhook does not have the stored result'
  | 'a match did not start in the best available region'
