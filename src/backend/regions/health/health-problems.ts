export type HealthProblem = keyof typeof HEALTH_PROBLEMS

/** The reasons for which a server can be unhealthy. */
export const HEALTH_PROBLEMS = {
  store: {
    description: 'it cannot use the store',
    remedy: "check the server's network link to the store, and its permissions there",
  },
  slow: {
    description: 'it is too slow',
    remedy: "check the server's latency to the store, and whether its machine keeps pausing",
  },
  mesh: {
    description: 'it cannot reach the other servers',
    remedy: 'set MESH_ADDRESS on each server to an address that the others can reach, and open its TCP port',
  },
  key: {
    description: 'the cluster requires authentication, but it has no PLAYER_KEY',
    remedy: 'set PLAYER_KEY on this server, and restart it',
  },
}

/** A newer server can report a problem that this version does not know. */
export function explainProblem(problem: string): { readonly description: string; readonly remedy: string } {
  if (Object.hasOwn(HEALTH_PROBLEMS, problem)) return HEALTH_PROBLEMS[problem as HealthProblem]
  return { description: problem, remedy: "read the server's log" }
}
