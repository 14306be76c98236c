import type { RegionInstance } from './region.ts'

/**
 * How full regions are. Sessions belong to a region, not to one of its servers: any of them answers for each. So the
 * capacities of a region's servers add up, and each server carries a part of its sessions.
 */

/** The servers of each region. Those that have not proved themselves stand apart, so that their figures change no others. */
export function serversByRegion(instances: readonly RegionInstance[]): RegionInstance[][] {
  const groups = new Map<string, RegionInstance[]>()
  for (const instance of instances) {
    const name = groupOf(instance)
    const group = groups.get(name)
    if (group) group.push(instance)
    else groups.set(name, [instance])
  }
  return [...groups.values()]
}

/** A name for the servers that stand together. No region name has a space. */
export function groupOf({ region, isProven }: RegionInstance): string {
  return isProven ? region : `${region} unproven`
}

/** The server with the newest count of its region. If none has sent one, its `activeSessions` is absent. */
export function newestCount(servers: readonly RegionInstance[]): RegionInstance | undefined {
  if (servers.length === 1) return servers[0]
  const counted = servers.filter(({ activeSessions }) => activeSessions !== undefined)
  const [first, ...others] = counted.length > 0 ? counted : servers
  return others.reduce(
    (newest, one) => (newest && newest.countedAtMs >= one.countedAtMs ? newest : one),
    first,
  )
}

/** The sessions that the servers take together; `undefined` when one of them has no limit. */
export function capacityOf(servers: readonly RegionInstance[]): number | undefined {
  let sum = 0
  for (const { capacity } of servers) {
    if (capacity === undefined) return undefined
    sum += capacity
  }
  return sum
}

/** The part of its region's sessions that a server carries, from 0 to 1. Equal parts, if not all have a capacity. */
export function partOf({ capacity }: RegionInstance, servers: readonly RegionInstance[]): number {
  const all = capacityOf(servers)
  return all && capacity !== undefined ? capacity / all : 1 / servers.length
}

export function takesSessions({ liveness, draining }: RegionInstance): boolean {
  return liveness === 'available' && !draining
}

/**
 * The active sessions of each server, in whole numbers that add up to those of its region. Servers that take no sessions
 * carry none, unless all of the region's are such.
 */
export function sessionsByServer(
  instances: readonly RegionInstance[],
): ReadonlyMap<RegionInstance, number | undefined> {
  return new Map(serversByRegion(instances).flatMap(sessionsOfRegion))
}

function sessionsOfRegion(servers: readonly RegionInstance[]): [RegionInstance, number | undefined][] {
  const activeSessions = newestCount(servers)?.activeSessions
  if (activeSessions === undefined) return servers.map((server) => [server, undefined])
  const taking = servers.filter(takesSessions)
  const carrying = taking.length > 0 ? taking : servers
  let partSoFar = 0
  let sessionsSoFar = 0
  return servers.map((server) => {
    if (carrying.includes(server)) partSoFar += partOf(server, carrying)
    const sessions = Math.round(partSoFar * activeSessions) - sessionsSoFar
    sessionsSoFar += sessions
    return [server, sessions]
  })
}
