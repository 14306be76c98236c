import type { ClusterValues } from '../../regions/cluster-secret.ts'
import type { Environment } from './environment.ts'

export class EmbeddedClusterValues implements ClusterValues {
  readonly #environment: Environment

  constructor(environment: Environment) {
    this.#environment = environment
  }

  async read(name: string): Promise<string | undefined> {
    this.#environment.refresh()
    return this.#environment.tables.clusterValues.get(name)
  }

  async replace(
    name: string,
    expected: string | undefined,
    value: string | undefined,
  ): Promise<string | undefined> {
    return this.#environment.transact(() => {
      const { clusterValues } = this.#environment.tables
      const storedValue = clusterValues.get(name)
      if (storedValue !== expected) return storedValue
      if (value === undefined) clusterValues.removeSync(name)
      else clusterValues.putSync(name, value)
      return value
    })
  }
}
