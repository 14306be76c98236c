import type { Match, Member } from '#src/backend/matches/match.ts'
import { presencePlan } from '../fleet/turns/presence-fleet.ts'
import { matchBug, onWrite } from './match-bugs.ts'
import { type PlantedBug, withMethods } from './planted-bug.ts'

const writeMembersAs = (change: (member: Member) => Member) =>
  onWrite<Match>('matches', ({ value, send }) => send({ ...value, members: value.members.map(change) }))

const BUGS: readonly PlantedBug[] = [
  {
    name: 'the rules get away, but the row does not store it',
    rule: 'away and back do not alternate',
    runsInCi: true,
    plan: presencePlan('server crash'),
    plant: () => writeMembersAs((member) => ({ ...member, away: undefined })),
  },
  {
    name: "a disconnect erases the member's server",
    rule: 'away does not match the sockets',
    plan: presencePlan('server crash'),
    plant: () =>
      writeMembersAs((member) => (member.isDisconnected ? { ...member, server: undefined } : member)),
  },
  {
    name: "a lease does not identify its server's run",
    rule: 'a failover cost a turn',
    plan: presencePlan('server freeze'),
    plant: () => ({
      registry: (registry) =>
        withMethods(registry, {
          renewLease: (lease, ttlMs) =>
            registry.renewLease({ ...lease, descriptor: { ...lease.descriptor, runId: 'unknown' } }, ttlMs),
        }),
    }),
  },
]

export const PRESENCE_BUGS = BUGS.map(matchBug)
