/** JSON that is already serialized. `stringifyJson` embeds it without parsing it. */
export class SerializedJson {
  readonly json: string

  constructor(json: string) {
    this.json = json
  }
}

/** Like `JSON.stringify` for plain data, except that an object's field can be `SerializedJson`. */
export function stringifyJson(value: unknown): string {
  if (value instanceof SerializedJson) return value.json
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return JSON.stringify(value)
  const fields = Object.entries(value).filter(([, field]) => field !== undefined)
  return `{${fields.map(([name, field]) => `${JSON.stringify(name)}:${stringifyJson(field)}`).join(',')}}`
}
