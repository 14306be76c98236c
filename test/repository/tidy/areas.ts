/** A file may import from its own area or from one with a lower rank. The longest matching prefix wins. */
const AREAS: ReadonlyArray<readonly [prefix: string, rank: number]> = [
  ['package.json', -1],
  ['src/base/', 0],
  // The client runs inside games, so it imports nothing else.
  ['src/client/', 0],
  ['src/client/boardgame-io/', 0.1],
  ['src/client/react/', 0.1],
  ['src/mesh/', 1],
  ['src/mesh/transport/', 1.1],
  ['src/mesh/sdk/', 1.2],
  ['src/platform/', 2],
  ['src/mesh-node/', 3],
  // Every domain's store port can throw these errors.
  ['src/backend/storage/errors.ts', 3.9],
  // Every domain can name a limit, use a deadline, and read the server's load.
  ['src/backend/admission/admission.ts', 3.9],
  ['src/backend/admission/deadlines.ts', 3.9],
  ['src/backend/admission/server-load.ts', 3.9],
  ['src/backend/sessions/', 4],
  ['src/backend/players/', 4.1],
  ['src/backend/regions/', 4.1],
  ['src/backend/matches/', 4.15],
  ['src/backend/matchmaking/', 4.17],
  ['src/backend/chat/', 4.18],
  ['src/backend/admission/', 4.25],
  ['src/backend/auth/', 4.25],
  ['src/backend/schemas/', 4.2],
  ['src/backend/storage/', 4.2],
  ['src/backend/storage/cassandra/', 4.3],
  ['src/backend/storage/embedded/', 4.3],
  ['src/backend/forwarding/', 4.3],
  ['src/backend/rules-vm/', 4.3],
  ['src/backend/webhook-client/', 4.3],
  ['src/backend/live/', 4.3],
  ['src/backend/console/', 4.4],
  ['src/backend/api/', 4.5],
  ['src/backend/config/', 4.6],
  ['src/backend/telemetry/', 4.7],
  ['src/backend/app.ts', 4.75],
  ['src/backend/hooks.ts', 4.75],
  ['src/backend/wiring/', 4.8],
  ['src/backend/startup/', 4.85],
  ['src/backend/', 4.9],
  // Local play joins the client and the backend's engine, and runs in browsers.
  ['src/local/', 5],
  ['src/boardgame-io/', 5],
  ['src/gossiper/', 5],
  ['src/testing/', 5],
  ['src/status-text/', 5.5],
  ['src/lab/simulator/', 6],
  ['src/lab/maelstrom/', 6],
  ['src/cli/', 7],
  ['src/index.ts', 8],
  ['src/vite/', 8],
]

function findArea(path: string): (typeof AREAS)[number] {
  const [area] = AREAS.filter(([prefix]) => path.startsWith(prefix)).sort(([a], [b]) => b.length - a.length)
  if (!area) throw new Error(`${path} is in no area; list it in test/repository/tidy/areas.ts`)
  return area
}

export function mayImportFile(from: string, to: string): boolean {
  const [source, sourceRank] = findArea(from)
  const [target, targetRank] = findArea(to)
  return source === target || targetRank < sourceRank
}
