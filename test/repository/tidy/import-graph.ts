import { type Sources, resolveImport } from '../../support/project-files.ts'
import { readSource } from './source-text.ts'

export interface Import {
  readonly from: string
  /** A project path, a package name, or a Node module name (`node:…`). */
  readonly to: string
  readonly internal: boolean
  /** The text between `import` and `from`. It is empty for `import('…')` and `import '…'`. */
  readonly clause: string
}

/** Type-only imports count too, because types must follow the same dependency direction as code. */
const IMPORT_PATTERNS = [
  /\b(?:import|export)\b(?<clause>[^"';]*?)\bfrom\s*"(?<index>\d+)"/g,
  /\bimport\s*"(?<index>\d+)"/g,
  /\bimport\s*\(\s*"(?<index>\d+)"/g,
  /\brequire\s*\(\s*"(?<index>\d+)"/g,
  /\bimport\.meta\.resolve\s*\(\s*"(?<index>\d+)"/g,
  /\bnew\s+URL\s*\(\s*"(?<index>\d+)"\s*,\s*import\.meta\.url/g,
]

export function findImports(path: string, source: string): Import[] {
  const { code, strings } = readSource(source)
  return IMPORT_PATTERNS.flatMap((pattern) => [...code.matchAll(pattern)]).map((match) => {
    const specifier = strings[Number(match.groups?.['index'])] ?? ''
    const internal = specifier.startsWith('.')
    return {
      from: path,
      to: internal ? resolveImport(path, specifier) : packageName(specifier),
      internal,
      clause: match.groups?.['clause'] ?? '',
    }
  })
}

export function allImports(sources: Sources): Import[] {
  return [...sources].flatMap(([path, source]) => findImports(path, source))
}

function packageName(specifier: string): string {
  if (specifier.startsWith('node:')) return specifier
  const segments = specifier.split('/')
  return specifier.startsWith('@') ? segments.slice(0, 2).join('/') : (segments[0] ?? specifier)
}

/** Returns one cycle, as a list of files, for each import that closes a cycle. */
export function cycles(imports: readonly Import[]): string[][] {
  const targets = new Map<string, string[]>()
  for (const { from, to, internal } of imports) {
    if (internal) targets.set(from, [...(targets.get(from) ?? []), to])
  }
  const found: string[][] = []
  const done = new Set<string>()
  const visit = (path: string, ancestors: readonly string[]): void => {
    const start = ancestors.indexOf(path)
    if (start !== -1) {
      found.push([...ancestors.slice(start), path])
      return
    }
    if (done.has(path)) return
    for (const next of targets.get(path) ?? []) visit(next, [...ancestors, path])
    done.add(path)
  }
  for (const path of targets.keys()) visit(path, [])
  return found
}

/** Returns the files that are neither imported by a source file nor entry points. */
export function orphans(
  sources: Sources,
  imports: readonly Import[],
  isEntry: (path: string) => boolean,
): string[] {
  const used = new Set(imports.map(({ to }) => to))
  return [...sources.keys()].filter((path) => !used.has(path) && !isEntry(path))
}
