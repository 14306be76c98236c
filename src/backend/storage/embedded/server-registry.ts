import {
  type RegistryContent,
  type RegistryRow,
  contentOf,
  rowOfServer,
  type ServerRegistry,
  type SignedServer,
} from '../../regions/server-registry.ts'
import type { Environment, ServerRow } from './environment.ts'

/** Time since the machine started. All its processes share this clock, and setting the time does not change it. */
function machineMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n)
}

/** The book in the data folder, for the servers of one machine. */
export class EmbeddedServerRegistry implements ServerRegistry {
  readonly #environment: Environment

  constructor(environment: Environment) {
    this.#environment = environment
  }

  async sign(server: SignedServer, forMs: number): Promise<void> {
    const { name, entry } = rowOfServer(server)
    await this.#environment.transact(() => {
      this.#removeEnded()
      this.#environment.tables.servers.putSync(name, { entry, signedAtMs: machineMs(), forMs })
    })
  }

  async read(): Promise<RegistryContent> {
    this.#environment.refresh()
    return contentOf([...this.#rows()].filter(isPresent))
  }

  async put({ name, entry }: RegistryRow): Promise<void> {
    await this.#environment.transact(() => {
      this.#environment.tables.servers.putSync(name, { entry })
    })
  }

  #removeEnded(): void {
    const ended = [...this.#rows()].filter((row) => !isPresent(row))
    for (const { name } of ended) this.#environment.tables.servers.removeSync(name)
  }

  *#rows(): Generator<RegistryRow & ServerRow> {
    for (const { key: name, value } of this.#environment.tables.servers.getRange()) yield { name, ...value }
  }
}

/** A row from before the last start of the machine may seem to come from the future. */
function isPresent({ signedAtMs, forMs }: ServerRow): boolean {
  if (signedAtMs === undefined || forMs === undefined) return true
  const ageMs = machineMs() - signedAtMs
  return ageMs >= 0 && ageMs < forMs
}
