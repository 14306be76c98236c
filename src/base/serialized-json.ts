/** JSON that is already serialized. `stringifyJson` inserts the string into its output unchanged. */
export class SerializedJson {
  readonly json: string

  constructor(json: string) {
    this.json = json
  }
}

/** Serializes plain data like `JSON.stringify`, but also accepts `SerializedJson` as a value. */
export function stringifyJson(value: unknown): string {
  if (value instanceof SerializedJson) return value.json
  if (typeof value !== 'object' || value === null) return JSON.stringify(value)
  if (Array.isArray(value)) return `[${value.map((item) => stringifyJson(item ?? null)).join(',')}]`
  const fields = Object.entries(value).filter(([, field]) => field !== undefined)
  return `{${fields.map(([name, field]) => `${JSON.stringify(name)}:${stringifyJson(field)}`).join(',')}}`
}
