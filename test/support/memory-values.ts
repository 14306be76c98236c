import type { ClusterValues } from '#src/backend/regions/cluster-secret.ts'

/** An in-memory implementation of a store's shared values. */
export class MemoryValues implements ClusterValues {
  readonly #values = new Map<string, string>()

  async read(name: string): Promise<string | undefined> {
    return this.#values.get(name)
  }

  async replace(
    name: string,
    expected: string | undefined,
    value: string | undefined,
  ): Promise<string | undefined> {
    if (this.#values.get(name) !== expected) return this.#values.get(name)
    if (value === undefined) this.#values.delete(name)
    else this.#values.set(name, value)
    return value
  }
}
