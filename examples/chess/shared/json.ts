/** Reads a field of a move, a profile or the settings. A modified page can send any JSON for those. */
export function readString(json: unknown, key: string): string | undefined {
  const value = readField(json, key)
  return typeof value === 'string' ? value : undefined
}

export function readField(json: unknown, key: string): unknown {
  return typeof json === 'object' && json !== null ? Reflect.get(json, key) : undefined
}
