// Renders TypeDoc's reflections as Markdown: a section for each function, method and event, and a table for fields.
import {
  type Comment,
  type CommentDisplayPart,
  type DeclarationReflection,
  makeRecursiveVisitor,
  ReflectionKind,
  type SignatureReflection,
  type SomeType,
} from 'typedoc'

/**
 * The variable that the guides use for each type. Its members are titled as they are called, such as `match.move()`.
 */
const VARIABLES: Readonly<Record<string, string>> = {
  Gamemesh: 'client.',
  GameSession: 'session.',
  SessionEvents: 'session.',
  Match: 'match.',
  MatchEvents: 'match.',
  SpectatedMatch: 'spectated.',
  SpectatedMatchEvents: 'spectated.',
  GamemeshError: 'error.',
  LocalGame: 'game.',
  Rules: '',
  RulesContext: 'context.',
  Server: 'server.',
  TestMatch: 'testMatch.',
  GossipNode: 'node.',
}
/** These members are public only because Gamemesh's own modules use them. */
const INTERNAL = ['GossipNode.start', 'Query.add', 'Query.end']
/** A studio never names these exports. They exist for the signatures of others, or for Gamemesh's own tests. */
const HIDDEN_EXPORTS = [
  'BoardgameEngine',
  'EngineConfig',
  'EventOf',
  'GameDefinition',
  'MemoryHub',
  'NetworkType',
  'NodeEnvironment',
  'TcpLimits',
  'Transport',
  'TransportFactory',
]
const MAX_CODE_WIDTH = 80
const EXPORTED_TYPE = [ReflectionKind.Class, ReflectionKind.Interface, ReflectionKind.TypeAlias]

/** Returns the blocks of a page. */
export function renderExports(all: readonly DeclarationReflection[], main: readonly string[]): string[] {
  const exports = all.filter(({ name }) => !HIDDEN_EXPORTS.includes(name))
  const byName = new Map<string, DeclarationReflection>(exports.map((item) => [item.name, item]))
  const others = [...byName.keys()].filter((name) => !main.includes(name)).sort()

  const section = (level: string, name: string) => {
    const item = byName.get(name)
    if (!item) throw new Error(`${name} is no longer exported; remove it from site/api.ts`)
    return [`${level} ${name}${item.signatures ? '()' : ''}`, ...declaration(item)]
  }

  const blocks = [
    ...main.flatMap((name) => section('##', name)),
    '## Types',
    ...others.flatMap((name) => section('###', name)),
  ]
  // A type of another page has no anchor on this one.
  const anchors = new Set(exports.map(({ name }) => name.toLowerCase()))
  const unlinkOthers = (block: string) =>
    block.replaceAll(/\[(`[^`]+`)\]\(#(\w+)\)/g, (whole, text, anchor) =>
      anchors.has(anchor) ? whole : text,
    )
  return blocks.filter(Boolean).map(unlinkOthers)
}

function declaration(item: DeclarationReflection): string[] {
  const { name, comment, signatures, type } = item
  if (signatures) return signatures.flatMap((signature) => callable(name, signature))
  if (item.kindOf(ReflectionKind.Variable))
    return [prose(comment?.summary), code(`const ${name}: ${format(type)}`), seeAlso(type)]
  if (type)
    return [
      prose(comment?.summary),
      ...alias(name + formatGenerics(item.typeParameters), type),
      ...examples(comment),
    ]

  const variable = VARIABLES[name]
  const members = (item.children ?? []).filter(
    (child) =>
      !child.kindOf(ReflectionKind.Constructor) &&
      !child.overwrites &&
      !INTERNAL.includes(`${name}.${child.name}`),
  )
  if (name.endsWith('Events'))
    return [prose(comment?.summary), ...members.flatMap((member) => event(variable ?? '', member))]

  const methods = variable === undefined ? [] : members.filter((member) => member.signatures)
  const fields = members.filter((member) => !methods.includes(member))
  // Only a constructor that users call has a comment.
  const constructors = item
    .getChildrenByKind(ReflectionKind.Constructor)
    .flatMap((each) => each.signatures ?? [])
    .filter((signature) => signature.comment)
  return [
    prose(comment?.summary),
    ...constructors.flatMap((signature) => callable(`new ${name}`, signature)),
    fieldTable(fields, variable),
    ...methods.flatMap(({ name: method, flags, signatures: overloads = [] }) => {
      const path = `${flags.isStatic ? `${name}.` : variable}${method}`.replace('.[', '[Symbol.')
      return [
        `### ${path.replace('[', '\\[')}()`,
        ...overloads.flatMap((signature) => callable(path, signature)),
      ]
    }),
  ]
}

function callable(name: string, signature: SignatureReflection): string[] {
  const { comment, parameters = [], type } = signature
  const documented = parameters.filter((parameter) => parameter.comment)
  const errors = tags(comment, '@throws').map((parts) => `- ${prose(parts)}`)

  return [
    code(formatSignature(name, signature)),
    prose(comment?.summary),
    documented.map((item) => `- \`${item.name}\`: ${prose(item.comment?.summary)}`).join('\n'),
    ...(errors.length > 0 ? ['Errors:', errors.join('\n')] : []),
    ...examples(comment),
    seeAlso(...parameters.map((parameter) => parameter.type), type),
  ]
}

function event(variable: string, { name, comment, type }: DeclarationReflection): string[] {
  const fields = fieldsOf(type)
  const payload =
    fields.length > 0 ? `{ ${fields.map((field) => field.name).join(', ')} }` : `event: ${format(type)}`
  return [
    `### ${variable}on('${name}')`,
    code(`${variable}on('${name}', (${payload}) => {})`),
    prose(comment?.summary),
    fields.length > 0 ? fieldTable(fields) : seeAlso(type),
  ]
}

function alias(name: string, type: SomeType): string[] {
  // The comment says what a conditional type infers, and its definition would not.
  if (type.type === 'conditional') return []

  const variants = type.type === 'union' ? type.types : [type]
  const isDocumented = variants.every((variant) => fieldsOf(variant).some((field) => field.comment))
  if (isDocumented)
    return variants.flatMap((variant, index) => [
      index === 0 ? 'Either:' : 'Or:',
      fieldTable(fieldsOf(variant)),
    ])

  const oneLine = `type ${name} = ${format(type)}`
  const summaries = type.type === 'union' ? type.elementSummaries : undefined
  const lines = variants.map((variant, index) => {
    const summary = prose(summaries?.[index])
    return `${summary && `  // ${summary}\n`}  | ${format(variant)}`
  })
  const fits = oneLine.length <= MAX_CODE_WIDTH || variants.length === 1
  const parts = type.type === 'intersection' ? type.types : []
  return [
    code(fits ? oneLine : `type ${name} =\n${lines.join('\n')}`),
    fieldTable(parts.flatMap(fieldsOf)),
    seeAlso(type),
  ]
}

function formatSignature(
  name: string,
  { typeParameters, parameters = [], type }: SignatureReflection,
  maxWidth = MAX_CODE_WIDTH,
): string {
  const list = parameters.map((item) => {
    const isOptional = item.flags.isOptional || item.defaultValue !== undefined
    const label = item.name === '__namedParameters' ? 'options' : item.name
    return `${item.flags.isRest ? '...' : ''}${label}${isOptional ? '?' : ''}: ${format(item.type)}`
  })

  const withList = (inner: string) => `${name}${formatGenerics(typeParameters)}(${inner}): ${format(type)}`
  const oneLine = withList(list.join(', '))
  const fits = oneLine.length <= maxWidth || list.length === 0
  return fits ? oneLine : withList(`\n${list.map((item) => `  ${item},\n`).join('')}`)
}

function formatGenerics(typeParameters: readonly { name: string }[] = []): string {
  return typeParameters.length > 0 ? `<${typeParameters.map(({ name }) => name).join(', ')}>` : ''
}

function fieldTable(fields: readonly DeclarationReflection[], variable = ''): string {
  const rows = fields.flatMap((field) => fieldRows(field, variable))
  if (rows.length === 0) return ''

  const width = rows.some(([, , description]) => description) ? 3 : 2
  const line = (cells: readonly string[]) =>
    `| ${cells
      .slice(0, width)
      .map((cell) => cell.replaceAll('|', '\\|').replaceAll('\n', ' '))
      .join(' | ')} |`
  return [['Field', 'Type', 'Description'], ['---', '---', '---'], ...rows].map(line).join('\n')
}

/** A field whose type is an object literal gets a row for each of its own fields. */
function fieldRows(field: DeclarationReflection, prefix: string): string[][] {
  const method = field.signatures?.[0]
  const { type, comment } = field.getSignature ?? method ?? field
  const name = field.flags.isStatic ? `${field.parent?.name}.${field.name}` : `${prefix}${field.name}`
  const nested = method ? [] : fieldsOf(type)
  if (nested.length > 0) return nested.flatMap((child) => fieldRows(child, `${name}.`))

  const text = method ? formatSignature('', method, Infinity) : format(type)
  const [typeName] = method ? [] : exportedTypesIn([type])
  return [
    [
      `\`${name}${field.flags.isOptional ? '?' : ''}\``,
      typeName ? link(text, typeName) : `\`${text}\``,
      prose(comment?.summary),
    ],
  ]
}

function fieldsOf(type: SomeType | undefined): DeclarationReflection[] {
  return type?.type === 'reflection' ? (type.declaration.children ?? []) : []
}

/** Links to the exported types that a code block names, because a code block cannot contain links. */
function seeAlso(...types: (SomeType | undefined)[]): string {
  const links = exportedTypesIn(types)
    .filter((name) => !HIDDEN_EXPORTS.includes(name))
    .map((name) => link(name, name))
  return links.length > 0 ? `See ${links.join(', ')}.` : ''
}

function exportedTypesIn(types: readonly (SomeType | undefined)[]): string[] {
  const names = new Set<string>()
  const visitor = makeRecursiveVisitor({
    reference: ({ name, reflection }) => void (reflection?.kindOf(EXPORTED_TYPE) && names.add(name)),
    reflection: ({ declaration: { signatures = [] } }) => {
      for (const { parameters = [], type } of signatures)
        for (const inner of [...parameters.map((item) => item.type), type]) inner?.visit(visitor)
    },
  })
  for (const type of types) type?.visit(visitor)

  return [...names]
}

function examples(comment: Comment | undefined): string[] {
  return tags(comment, '@example').map((parts) => parts.map(({ text }) => text).join(''))
}

function tags(comment: Comment | undefined, name: `@${string}`): CommentDisplayPart[][] {
  return comment?.getTags(name).map(({ content }) => content) ?? []
}

/** Joins the lines of each paragraph and list item. */
function prose(parts: readonly CommentDisplayPart[] = []): string {
  return parts
    .map(({ text }) => text)
    .join('')
    .replaceAll(/(?<!\n)\n(?![\n-]) */g, ' ')
}

/** TypeDoc omits the dots of a rest parameter in a function type. */
function format(type: SomeType | undefined): string {
  const parts = type?.type === 'union' ? type.types : [type]
  const signatures = parts.flatMap((part) =>
    part?.type === 'reflection' ? (part.declaration.signatures ?? []) : [],
  )
  const rest = signatures[0]?.parameters?.find(({ flags }) => flags.isRest)?.name
  const text = String(type).replaceAll('"', "'")
  return rest ? text.replace(`${rest}:`, `...${rest}:`) : text
}

const link = (text: string, typeName: string) => `[\`${text}\`](#${typeName.toLowerCase()})`
const code = (text: string) => `\`\`\`ts\n${text}\n\`\`\``
