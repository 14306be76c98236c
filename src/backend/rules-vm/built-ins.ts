/** Returns every constructor, prototype, method and namespace that a new context's global object leads to. */
export function findBuiltIns(global: object): object[] {
  const found = new Set([global])
  for (const object of found) {
    const values = Reflect.ownKeys(object).map((key) => Reflect.getOwnPropertyDescriptor(object, key)?.value)
    for (const value of [Reflect.getPrototypeOf(object), ...values])
      if (Object(value) === value) found.add(value)
  }

  found.delete(global)
  return [...found]
}

/**
 * Prevents new properties, and returns a function that names a property that has been overwritten since. Freezing would
 * prevent that too, but it breaks ordinary code, such as `this.name = …` in a subclass of `Error`.
 */
export function sealBuiltIns(builtIns: readonly object[]): () => string | undefined {
  const properties: { object: Record<string, unknown>; key: string; value: unknown }[] = []
  for (const object of builtIns) {
    Object.seal(object)
    for (const key of Object.getOwnPropertyNames(object)) {
      const { writable, value } = Reflect.getOwnPropertyDescriptor(object, key) ?? {}
      if (writable) properties.push({ object: Object(object), key, value })
    }
  }

  return () => properties.find(({ object, key, value }) => !Object.is(object[key], value))?.key
}
