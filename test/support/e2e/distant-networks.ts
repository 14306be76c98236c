import { FaultyProxy } from './faulty-proxy.ts'

const NEAR_MS = 20
const FAR_MS = 220

/**
 * Opens the networks of two players to main, eu and us, which listen on consecutive ports. Each player has a round trip
 * of 20 ms to one region, and of 220 ms to the other. The main server is at the same site as eu.
 */
export async function openDistantNetworks(mainPort: number) {
  async function open(...roundTripsMs: number[]): Promise<FaultyProxy> {
    const network = await FaultyProxy.open(mainPort, roundTripsMs.length)
    network.handshakeRoundTrips = 2
    for (const [server, ms] of roundTripsMs.entries()) network.delay(ms / 2, server)
    return network
  }

  const europe = await open(NEAR_MS, NEAR_MS, FAR_MS)
  const america = await open(FAR_MS, FAR_MS, NEAR_MS)
  return {
    europeUrl: europe.url,
    americaUrl: america.url,
    [Symbol.dispose]() {
      europe.close()
      america.close()
    },
  }
}
