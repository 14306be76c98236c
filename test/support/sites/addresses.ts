// Site n owns the loopback addresses 127.0.n.*, so the proxy can tell from an address alone where a connection
// starts and ends.

export const SITES = ['eu', 'us', 'asia'] as const
export type Site = (typeof SITES)[number]

const LAST_OCTETS = {
  /** The site's Cassandra node and Gamemesh servers listen here. */
  host: 1,
  /** The proxy listens here, on the same ports as the host. */
  proxy: 101,
  /** The source address of the site's servers. */
  server: 9,
  /** The source address of the players who live near the site. */
  player: 50,
} as const

export type Role = keyof typeof LAST_OCTETS

export function addressOf(site: Site, role: Role = 'host'): string {
  return `127.0.${SITES.indexOf(site) + 1}.${LAST_OCTETS[role]}`
}

/** Returns undefined if the address does not belong to a site. */
export function parseAddress(address: string | undefined): { site: Site; role: Role } | undefined {
  const roles = Object.keys(LAST_OCTETS) as Role[]
  return SITES.flatMap((site) => roles.map((role) => ({ site, role }))).find(
    ({ site, role }) => addressOf(site, role) === address,
  )
}
