import { type ESTree, parseSync, Visitor } from 'rolldown/utils'
import { resolveImport, type Sources } from '#support/project-files.ts'

export interface Import {
  readonly from: string
  /** A project path if `isFile` is true, and otherwise the specifier of a package or a Node module. */
  readonly to: string
  readonly isFile: boolean
  readonly isDynamic: boolean
}

/** Type-only imports count too, because types must follow the same dependency direction as code. */
export function findImports(sources: Sources): Import[] {
  return [...sources].flatMap(([path, source]) => importsOf(path, source))
}

function importsOf(from: string, source: string): Import[] {
  const imports: Import[] = []
  const textOf = (node?: ESTree.Node | null) => (node ? source.slice(node.start, node.end) : '')
  const add = (node: ESTree.Node | null | undefined, { isDynamic = false } = {}) => {
    if (node?.type !== 'Literal' && node?.type !== 'TemplateLiteral') return
    const specifier = textOf(node).slice(1, -1)
    const isFile = /^[.#]/.test(specifier)
    imports.push({ from, to: isFile ? resolveImport(from, specifier) : specifier, isFile, isDynamic })
  }

  new Visitor({
    ImportDeclaration: (node) => add(node.source),
    ExportAllDeclaration: (node) => add(node.source),
    ExportNamedDeclaration: (node) => add(node.source),
    ImportExpression: (node) => add(node.source, { isDynamic: true }),
    CallExpression({ callee, arguments: [specifier] }) {
      if (['require', 'import.meta.resolve'].includes(textOf(callee))) add(specifier, { isDynamic: true })
    },
    NewExpression({ arguments: [specifier, base] }) {
      if (textOf(base) === 'import.meta.url') add(specifier, { isDynamic: true })
    },
  }).visit(parseSync(from, source).program)
  return imports
}

/** Returns one cycle for each import that closes a cycle. */
export function findCycles(imports: readonly Import[]): string[] {
  const importsByFile = Map.groupBy(imports, ({ from }) => from)
  const cycles: string[] = []
  const visited = new Set<string>()

  const visit = (path: string, ancestors: readonly string[]): void => {
    if (ancestors.includes(path)) cycles.push([...ancestors.slice(ancestors.indexOf(path)), path].join(' > '))
    if (visited.has(path)) return
    visited.add(path)
    for (const { to } of importsByFile.get(path) ?? []) visit(to, [...ancestors, path])
  }
  for (const path of importsByFile.keys()) visit(path, [])
  return cycles
}
