// `node --import gamemesh/register server.ts` lets Node load the helpers that a project shares with its rules. It
// uses the bundler's resolver and compiler on one file at a time, because a bundle would break `import.meta.url` and
// worker threads.
import { readFileSync } from 'node:fs'
import { type LoadHookSync, registerHooks, type ResolveHookSync, setSourceMapsSupport } from 'node:module'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { ResolverFactory } from 'rolldown/experimental'
import { transformSync } from 'rolldown/utils'
import { assetPlaceholder, IMPORT_EXTENSIONS, JSX_OPTIONS, RAW_SUFFIX } from './bundle.ts'

const GAMEMESH_FOLDER = pathToFileURL(join(import.meta.dirname, '../../')).href
const COMPILED_FILE = /\.(?:m?ts|[jt]sx)$/
/** Such as Vite's `?raw` and `?url`. */
const QUERY = /\?.*$/

const resolver = new ResolverFactory({
  tsconfig: 'auto',
  mainFields: ['module', 'main'],
  extensions: IMPORT_EXTENSIONS,
  extensionAlias: {
    '.js': ['.js', '.ts', '.tsx'],
    '.jsx': ['.jsx', '.ts', '.tsx'],
    '.mjs': ['.mjs', '.mts'],
  },
})

/** Node does not pass a module's importer to `load`. */
const importerUrls = new Map<string, string | undefined>()

const resolve: ResolveHookSync = (specifier, context, nextResolve) => {
  const resolved = findModule(specifier, context, nextResolve)
  importerUrls.set(resolved.url, context.parentURL)
  return resolved
}

/** Tries Node's resolver first, so that an import that works without these hooks finds the same file. */
const findModule: ResolveHookSync = (specifier, context, nextResolve) => {
  try {
    return nextResolve(specifier, context)
  } catch (error) {
    if (!context.parentURL?.startsWith('file:')) throw error

    const importer = fileURLToPath(context.parentURL)
    const { path } = resolver.resolveFileSync(importer, specifier.replace(QUERY, ''))
    if (!path) throw error
    return { url: pathToFileURL(path).href + (QUERY.exec(specifier)?.[0] ?? ''), shortCircuit: true }
  }
}

const load: LoadHookSync = (url, context, nextLoad) => {
  if (!url.startsWith('file:') || url.startsWith(GAMEMESH_FOLDER)) return nextLoad(url, context)

  const path = fileURLToPath(url)
  if (RAW_SUFFIX.test(url) || path.endsWith('.txt'))
    return asModule(`export default ${JSON.stringify(readFileSync(path, 'utf8'))}`)
  if (COMPILED_FILE.test(path)) return asModule(compile(path))
  if (path.endsWith('.json')) return nextLoad(url, { ...context, importAttributes: { type: 'json' } })

  try {
    return nextLoad(url, context)
  } catch (error) {
    const importerUrl = importerUrls.get(url)
    if (Object(error).code !== 'ERR_UNKNOWN_FILE_EXTENSION' || !importerUrl?.startsWith('file:')) throw error
    return asModule(assetPlaceholder(path, fileURLToPath(importerUrl)))
  }
}

function asModule(source: string): ReturnType<LoadHookSync> {
  return { format: 'module', source, shortCircuit: true }
}

function compile(path: string): string {
  const { code, map, errors } = transformSync(path, readFileSync(path, 'utf8'), {
    jsx: JSX_OPTIONS,
    sourcemap: true,
  })
  if (errors[0]) throw new SyntaxError(errors[0].message)

  const sourceMap = Buffer.from(JSON.stringify({ ...map, sources: [pathToFileURL(path).href] }))
  return `${code}\n//# sourceMappingURL=data:application/json;base64,${sourceMap.toString('base64')}`
}

setSourceMapsSupport(true)
registerHooks({ resolve, load })
