import { isDeepStrictEqual } from 'node:util'

export interface Schema {
  readonly [keyword: string]: unknown
  readonly $ref?: string
  readonly anyOf?: readonly Schema[]
  readonly properties?: Readonly<Record<string, Schema>>
  readonly required?: readonly string[]
  readonly enum?: readonly unknown[]
}

interface Message {
  readonly required?: boolean
  readonly headers?: Readonly<Record<string, { readonly schema: Schema }>>
  readonly content?: Readonly<Record<string, { readonly schema: Schema }>>
}

interface Operation {
  readonly parameters?: readonly { in: string; name: string; required?: boolean; schema: Schema }[]
  readonly requestBody?: Message
  readonly responses: Readonly<Record<string, Message>>
  readonly security?: readonly object[]
  readonly 'x-callers'?: readonly string[]
}

type Paths = Readonly<Record<string, Readonly<Record<string, Operation>>>>

export interface OpenApi {
  readonly paths: Paths
  readonly webhooks: Paths
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> }
}

/** A server must still accept every input, and still send every part of an output. */
type Direction = 'input' | 'output'

const PROMISED_PATH = /^\/(game\/|health$)/
const ANNOTATIONS = ['description', 'title', 'example', 'examples', 'deprecated']
const SUBSCHEMAS = ['items', 'additionalProperties', 'propertyNames']
/** An output's other keywords, such as its limits, can change. */
const OUTPUT_KEYWORDS = ['type', 'format', 'const']

/** Lists the changes that could break a client, a game server or a webhook receiver that was written for `before`. */
export function findBreakingChanges(before: OpenApi, after: OpenApi): string[] {
  const changes = new Set<string>()

  function comparePaths(old: Paths, current: Paths, request: Direction, response: Direction): void {
    for (const [path, operations] of Object.entries(old))
      for (const [method, operation] of Object.entries(operations)) {
        const where = `${method.toUpperCase()} ${path}`
        const successor = current[path]?.[method]
        const found = successor
          ? [
              ...compareAccess(operation, successor, where),
              ...compare(requestSchema(operation), requestSchema(successor), request, `${where} request`),
              ...compare(
                responsesSchema(operation),
                responsesSchema(successor),
                response,
                `${where} response`,
              ),
            ]
          : [`${where} was removed`]
        for (const change of found) changes.add(change)
      }
  }

  function compare(oldSchema: Schema, newSchema: Schema, direction: Direction, path: string): string[] {
    const [old, current] = [resolve(before, oldSchema), resolve(after, newSchema)]
    // A shared schema is reported once, under its own name.
    const where = oldSchema.$ref && oldSchema.$ref === newSchema.$ref ? schemaName(oldSchema.$ref) : path
    if (old.anyOf || current.anyOf) return compareUnions(old, current, direction, where)

    const found = [
      ...compareKeywords(old, current, direction, where),
      ...compareRequired(old, current, direction, where),
    ]
    for (const [name, property] of Object.entries(old.properties ?? {})) {
      const successor = current.properties?.[name]
      if (successor) found.push(...compare(property, successor, direction, `${where}.${name}`))
      else found.push(`${where}.${name} was removed`)
    }
    for (const keyword of SUBSCHEMAS)
      if (typeof old[keyword] === 'object' || typeof current[keyword] === 'object')
        found.push(
          ...compare(Object(old[keyword]), Object(current[keyword]), direction, `${where}.${keyword}`),
        )
    return found
  }

  /** Each old variant of an input must still be accepted, and each new variant of an output must be known. */
  function compareUnions(old: Schema, current: Schema, direction: Direction, where: string): string[] {
    const [olds, currents] = [old.anyOf ?? [old], current.anyOf ?? [current]]
    const candidates =
      direction === 'input'
        ? olds.map((one) => currents.map((other) => compare(one, other, direction, where)))
        : currents.map((other) => olds.map((one) => compare(one, other, direction, where)))
    return candidates.flatMap((lists) => lists.sort((a, b) => a.length - b.length)[0] ?? [])
  }

  const promised = Object.entries(before.paths).filter(([path]) => PROMISED_PATH.test(path))
  comparePaths(Object.fromEntries(promised), after.paths, 'input', 'output')
  comparePaths(before.webhooks, after.webhooks, 'output', 'input')
  return [...changes]
}

function compareAccess(old: Operation, current: Operation, where: string): string[] {
  if (!current.security) return []
  if (!old.security) return [`${where} now needs a token`]
  const lost = old['x-callers']?.filter((caller) => !current['x-callers']?.includes(caller)) ?? []
  return lost.map((caller) => `${where} no longer allows ${caller}`)
}

function compareKeywords(old: Schema, current: Schema, direction: Direction, where: string): string[] {
  const keywords = direction === 'output' ? OUTPUT_KEYWORDS : new Set([...Object.keys(current), 'default'])
  const isCompatible = (keyword: string) =>
    isDeepStrictEqual(old[keyword], current[keyword]) ||
    (direction === 'output'
      ? old[keyword] === undefined
      : acceptsAsMuch(keyword, old[keyword], current[keyword]))
  const show = (value: unknown) => JSON.stringify(value) ?? 'none'

  const lostValues = old.enum?.filter((value) => current.enum && !current.enum.includes(value)) ?? []
  return [
    ...lostValues.map((value) => `${where} no longer has the value ${show(value)}`),
    ...[...keywords]
      .filter((keyword) => !isCompatible(keyword))
      .map(
        (keyword) =>
          `${where} changed its ${keyword} from ${show(old[keyword])} to ${show(current[keyword])}`,
      ),
  ]
}

/** Any other change of an input counts as breaking, including one of a keyword that is unknown here. */
function acceptsAsMuch(keyword: string, old: unknown, current: unknown): boolean {
  if (/^(min|exclusiveMin)/.test(keyword)) return Number(current) < Number(old)
  if (/^(max|exclusiveMax)/.test(keyword)) return Number(current) > Number(old)
  if (keyword === 'type') return old === 'integer' && current === 'number'
  if (keyword === 'enum') return old !== undefined
  if (keyword === 'default') return old === undefined
  if (SUBSCHEMAS.includes(keyword)) return current !== false
  return keyword === 'properties' || keyword === 'required' || ANNOTATIONS.includes(keyword)
}

function compareRequired(old: Schema, current: Schema, direction: Direction, where: string): string[] {
  const [wasRequired = [], isRequired = []] = [old.required, current.required]
  if (direction === 'input')
    return isRequired
      .filter((name) => !wasRequired.includes(name))
      .map((name) => `${where}.${name} is now required`)

  const optional = wasRequired.filter((name) => current.properties?.[name] && !isRequired.includes(name))
  return optional.map((name) => `${where}.${name} is now optional`)
}

/** Describes the parameters and the body as the fields of one object. */
function requestSchema({ parameters = [], requestBody = {} }: Operation): Schema {
  const fields = [
    ...parameters.map((parameter) => ({ ...parameter, name: `${parameter.in}.${parameter.name}` })),
    { name: 'body', required: requestBody.required, schema: messageSchema(requestBody) },
  ]
  return {
    properties: Object.fromEntries(fields.map(({ name, schema }) => [name, schema])),
    required: fields.filter(({ required }) => required).map(({ name }) => name),
  }
}

function responsesSchema({ responses }: Operation): Schema {
  const statuses = Object.entries(responses).map(([status, response]) => [status, messageSchema(response)])
  return { properties: Object.fromEntries(statuses) }
}

function messageSchema({ headers, content }: Message): Schema {
  const parts = Object.entries({ ...headers, ...content }).map(([name, { schema }]) => [name, schema])
  return { properties: Object.fromEntries(parts) }
}

function resolve(document: OpenApi, { $ref, ...schema }: Schema): Schema {
  if (!$ref) return schema
  return { ...resolve(document, document.components.schemas[schemaName($ref)] ?? {}), ...schema }
}

function schemaName(reference: string): string {
  return reference.replace('#/components/schemas/', '')
}
