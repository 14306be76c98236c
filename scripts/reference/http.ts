import { isDeepStrictEqual } from 'node:util'
import { openApiDocument } from '../../src/backend/api/openapi/openapi.ts'
import {
  AUTH_ERRORS,
  BODY_ERRORS,
  OTHER_ERROR,
  RATE_LIMITED,
  UNAVAILABLE,
} from '../../src/backend/api/openapi/operation-helpers.ts'
import { MAIN_OPERATIONS } from '../../src/backend/api/openapi/operations.ts'
import { isProblemCode } from '../../src/platform/http/problems.ts'
import { blocks, code, linkPages, type Row, table } from './markdown.ts'

// These types cover only the parts of OpenAPI that the document uses.

interface Schema {
  readonly $ref?: string
  readonly type?: string
  readonly format?: string
  readonly description?: string
  readonly properties?: Readonly<Record<string, Schema>>
  readonly required?: readonly string[]
  readonly items?: Schema
  readonly anyOf?: readonly Schema[]
  readonly enum?: readonly unknown[]
  readonly const?: unknown
  readonly default?: unknown
  readonly minimum?: number
  readonly maximum?: number
  readonly maxLength?: number
}

interface Message {
  readonly description?: string
  readonly content?: { readonly 'application/json'?: { readonly schema: Schema } }
}

interface Operation {
  readonly operationId?: string
  readonly tags: readonly string[]
  readonly summary: string
  readonly description?: string
  readonly 'x-callers'?: readonly string[]
  readonly parameters?: ReadonlyArray<{ name: string; in: string; required?: boolean; schema: Schema }>
  readonly requestBody?: Message
  readonly responses: Readonly<Record<string, Message>>
}

type Paths = Readonly<Record<string, Readonly<Record<string, Operation>>>>

interface Document {
  readonly tags: ReadonlyArray<{ readonly name: string; readonly description: string }>
  readonly paths: Paths
  readonly webhooks: Paths
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> }
}

const document: Document = JSON.parse(JSON.stringify(openApiDocument('', 'main')))
const { schemas } = document.components

/** The page lists these once, instead of under each operation. */
const COMMON_ERRORS = {
  ...BODY_ERRORS,
  ...AUTH_ERRORS,
  429: RATE_LIMITED,
  503: UNAVAILABLE,
  Other: OTHER_ERROR,
}

/** Larger bounds only keep a number within its type. */
const MAX_SHOWN_BOUND = 1_000_000

/** The objects that the page links to. Describing one of them can add more. */
const linkedObjects = new Set<string>()

export function httpApi(): string {
  const resources = document.tags.map(({ name, description }) => {
    const operations = listOperations(document.paths).filter(({ operation }) => operation.tags.includes(name))
    return blocks(
      `## ${name.charAt(0).toUpperCase()}${name.slice(1)}`,
      description,
      ...operations.map(({ method, path, operation }) => describeOperation(`${method} ${path}`, operation)),
    )
  })
  const webhooks = listOperations(document.webhooks).map(({ path, operation }) =>
    describeOperation(path, operation, { isWebhook: true }),
  )
  const objects: string[] = []
  for (const name of linkedObjects) objects.push(describeObject(name))

  return blocks(
    '## Common errors',
    'The endpoints below list only their other responses.',
    table(
      ['Status', 'Meaning'],
      Object.entries(COMMON_ERRORS).map(([status, { description = '' }]) => [status, description]),
    ),
    ...resources,
    '## Webhooks',
    "Gamemesh sends these `POST` requests to the URLs in a [queue's settings](queues.md).",
    ...webhooks,
    '## Objects',
    ...objects.toSorted(),
  )
}

function listOperations(paths: Paths) {
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ method: method.toUpperCase(), path, operation })),
  )
}

function callers({ operationId, 'x-callers': roles = ['everyone'] }: Operation): string {
  const isMainOnly = MAIN_OPERATIONS.some((operation) => operation.operationId === operationId)
  return `**Callers:** ${roles.join(', ')}${isMainOnly ? ' · **Main server only**' : ''}`
}

function describeOperation(title: string, operation: Operation, { isWebhook = false } = {}): string {
  const { summary, description = '', parameters = [], requestBody, responses } = operation
  const body = resolve(jsonSchema(requestBody) ?? {})
  // The title shows the path parameters, and a WebSocket client sets the required headers.
  const parameterRows = parameters
    .filter((parameter) => parameter.in === 'query' || !parameter.required)
    .map(({ name, in: place, schema }) => fieldRow(`${code(name)} (${place})`, schema))
  const responseLines = Object.entries(responses)
    .filter(
      ([, response]) =>
        !Object.values(COMMON_ERRORS).some((common) => common.description === response.description),
    )
    .map(([status, response]) => {
      const schema = jsonSchema(response)
      return `- **${status}** ${linkErrors(response.description ?? '')}${schema ? ` Body: ${typeName(schema)}.` : ''}`
    })
  return blocks(
    `### ${code(title)}`,
    linkPages(`${summary}. ${description}`.trim()),
    !isWebhook && callers(operation),
    table(['Parameter', 'Type', 'Description'], parameterRows),
    body.description,
    table(['Body field', 'Type', 'Description'], fieldRows(body, isWebhook ? 'optional' : 'required')),
    responseLines.join('\n'),
  )
}

function describeObject(name: string): string {
  const schema = schemas[name] ?? {}
  return blocks(
    `### ${name}`,
    schema.description,
    table(['Field', 'Type', 'Description'], fieldRows(schema, 'optional')),
  )
}

/** Most fields that a caller sends are optional, and most that it receives are not, so `marked` names the exception. */
function fieldRows(object: Schema, marked: 'required' | 'optional', prefix = ''): Row[] {
  const { properties = {}, required = [] } = object
  const inherited = fieldsFromMatch(object)
  const own = Object.entries(properties).filter(([name]) => !inherited.includes(name))
  const rows = own.flatMap(([name, schema]) => {
    const isMarked = required.includes(name) === (marked === 'required')
    let [inner, path] = [schema.anyOf?.[0] ?? schema, prefix + name]
    while (inner.items) [inner, path] = [inner.items, `${path}[]`]
    return [
      fieldRow(`${code(prefix + name)}${isMarked ? ` (${marked})` : ''}`, schema),
      ...fieldRows(inner, marked, `${path}.`),
    ]
  })
  if (inherited.length === 0) return rows
  return [[code(`${prefix}…`), '', `As in [Match](#match): ${inherited.map(code).join(', ')}`], ...rows]
}

/** A listed or spectated match repeats dozens of a match's fields, which the page describes only once. */
function fieldsFromMatch({ properties = {} }: Schema): string[] {
  const ofMatch = schemas['Match']?.properties ?? {}
  const same = Object.keys(properties).filter((name) => isDeepStrictEqual(properties[name], ofMatch[name]))
  return properties !== ofMatch && same.includes('version') ? same : []
}

function fieldRow(label: string, schema: Schema): Row {
  const defaultValue =
    schema.default === undefined ? '' : ` Default: ${code(JSON.stringify(schema.default))}.`
  return [label, typeName(schema), `${schema.description ?? ''}${defaultValue}`.trim()]
}

function typeName(schema: Schema): string {
  const {
    properties,
    anyOf,
    items,
    format,
    type = 'any JSON',
    minimum,
    maximum,
    maxLength,
    ...rest
  } = resolve(schema)
  if (schema.$ref && properties) {
    const name = referenceName(schema.$ref)
    linkedObjects.add(name)
    return `[${name}](#${name.toLowerCase()})`
  }
  if (anyOf) return anyOf.map(typeName).join(' or ')
  if (items) return `array of ${typeName(items)}`
  if (rest.const === '') return code('""')
  if (rest.enum || 'const' in rest) return (rest.enum ?? [rest.const]).map(String).map(code).join(', ')
  if (maximum !== undefined && maximum <= MAX_SHOWN_BOUND) return `${type} (${minimum} to ${maximum})`
  return format ?? (maxLength === undefined || schema.$ref ? type : `${type} (up to ${maxLength} characters)`)
}

function jsonSchema(message: Message | undefined): Schema | undefined {
  return message?.content?.['application/json']?.schema
}

function resolve(schema: Schema): Schema {
  return schema.$ref ? (schemas[referenceName(schema.$ref)] ?? {}) : schema
}

function referenceName(reference: string): string {
  return reference.replace('#/components/schemas/', '')
}

function linkErrors(text: string): string {
  return text.replaceAll(/`(\w+)`/g, (found, name: string) =>
    isProblemCode(name) ? `[${found}](errors.md#${name})` : found,
  )
}
