/** Serializes a value as one line of JSON, including bytes, BigInts, sets and maps. */
export function toJsonLine(value: unknown): string {
  return `${JSON.stringify(value, toPlainValue)}\n`
}

function toPlainValue(_key: string, value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString()
  if (value instanceof Uint8Array) return { base64: Buffer.from(value).toString('base64') }
  if (value instanceof Set) return [...(value as ReadonlySet<unknown>)]
  if (value instanceof Map) return Object.fromEntries(value as ReadonlyMap<string, unknown>)
  return value
}
