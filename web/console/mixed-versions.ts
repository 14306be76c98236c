import type { ConsoleServer } from '../../src/backend/console/state.ts'

/** Lists each version with its regions, or returns undefined if all running servers have the same version. */
export function mixedVersions(servers: readonly ConsoleServer[]): string | undefined {
  const regionsByVersion = new Map<string, Set<string>>()
  for (const { status, version, region } of servers) {
    if (status === 'dead' || status === 'left' || version === undefined || region === undefined) continue
    regionsByVersion.set(version, (regionsByVersion.get(version) ?? new Set<string>()).add(region))
  }
  if (regionsByVersion.size < 2) return undefined

  return [...regionsByVersion]
    .map(([version, regions]) => `${version} (${[...regions].toSorted().join(', ')})`)
    .toSorted()
    .join(', ')
}
