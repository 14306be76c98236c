import { readFile } from 'node:fs/promises'
import { stripTypeScriptTypes } from 'node:module'
import { join, posix } from 'node:path'
import { assert } from '#src/base/errors.ts'

/** A page with more modules than this has probably imported server code by accident. */
const MAX_MODULES = 200

const IMPORTS = [
  /^\s*import\s+[\w$\s{},*]+?\s+from\s*['"](?<specifier>[^'"]+)['"]/gm,
  /^\s*import\s*['"](?<specifier>[^'"]+)['"]/gm,
  /^\s*export\s*(?:\*(?:\s*as\s+[\w$]+)?|\{[^}]*\})\s*from\s*['"](?<specifier>[^'"]+)['"]/gm,
  /\bimport\(\s*['"](?<specifier>[^'"]+)['"]/g,
]
const SOURCE_MAP = /^\/\/# sourceMappingURL=.*$/m

/**
 * Returns the entry module and everything that it imports, as JavaScript, keyed by path relative to `root`.
 *
 * Modules are read up front, so requests never access the file system. TypeScript sources have their types stripped but
 * keep their names, because browsers rely on the Content-Type. Prebuilt modules are served without compiling them.
 */
export async function collectModules(root: string, entry: string): Promise<ReadonlyMap<string, string>> {
  const modules = new Map<string, string>()
  const pending = [entry]
  for (let path = pending.pop(); path !== undefined; path = pending.pop()) {
    if (modules.has(path)) continue
    assert(modules.size < MAX_MODULES, `the page imports more than ${MAX_MODULES} modules`)
    const code = toJavaScript(path, await readFile(join(root, path), 'utf8'))
    modules.set(path, code)
    pending.push(...findImports(path, code))
  }
  return modules
}

function toJavaScript(path: string, source: string): string {
  return path.endsWith('.ts') ? stripTypeScriptTypes(source) : source.replace(SOURCE_MAP, '')
}

/** `code` must have its types stripped, so that type-only imports are ignored. */
function findImports(path: string, code: string): string[] {
  const specifiers = IMPORTS.flatMap((pattern) => [...code.matchAll(pattern)]).map(
    ({ groups }) => groups?.['specifier'] ?? '',
  )
  return specifiers.map((specifier) => {
    assert(/^\.{1,2}\//.test(specifier), `${path} imports ${specifier}, which no browser has`)
    const target = posix.join(posix.dirname(path), specifier)
    assert(!target.startsWith('..'), `${path} imports ${specifier}, which is outside the sources`)
    return target
  })
}
