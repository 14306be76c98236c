// `node --import gamemesh/register server.ts` lets Node load the helpers that a project shares with its rules. It
// uses the bundler's resolver and compiler on one file at a time, because a bundle would break `import.meta.url` and
// worker threads.
import { readFileSync } from 'node:fs'
import { type LoadHookSync, registerHooks, type ResolveHookSync, setSourceMapsSupport } from 'node:module'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { ResolverFactory } from 'rolldown/experimental'
import { transformSync } from 'rolldown/utils'
import { IMPORT_EXTENSIONS, RAW_SUFFIX } from './bundle.ts'

const GAMEMESH_FOLDER = pathToFileURL(join(import.meta.dirname, '../../')).href
const TYPESCRIPT_FILE = /\.(?:m?ts|tsx)$/

const resolver = new ResolverFactory({
  tsconfig: 'auto',
  mainFields: ['module', 'main'],
  extensions: IMPORT_EXTENSIONS,
  extensionAlias: { '.js': ['.js', '.ts'], '.mjs': ['.mjs', '.mts'] },
})

/** Tries Node's resolver first, so that an import that works without these hooks finds the same file. */
const resolve: ResolveHookSync = (specifier, context, nextResolve) => {
  try {
    return nextResolve(specifier, context)
  } catch (error) {
    if (!context.parentURL?.startsWith('file:')) throw error

    const importer = fileURLToPath(context.parentURL)
    const { path } = resolver.resolveFileSync(importer, specifier.replace(RAW_SUFFIX, ''))
    if (!path) throw error
    return { url: pathToFileURL(path).href + (RAW_SUFFIX.exec(specifier)?.[0] ?? ''), shortCircuit: true }
  }
}

const load: LoadHookSync = (url, context, nextLoad) => {
  if (!url.startsWith('file:') || url.startsWith(GAMEMESH_FOLDER)) return nextLoad(url, context)

  const path = fileURLToPath(url)
  if (RAW_SUFFIX.test(url) || path.endsWith('.txt'))
    return asModule(`export default ${JSON.stringify(readFileSync(path, 'utf8'))}`)
  if (TYPESCRIPT_FILE.test(path)) return asModule(compile(path))
  return nextLoad(url, path.endsWith('.json') ? { ...context, importAttributes: { type: 'json' } } : context)
}

function asModule(source: string): ReturnType<LoadHookSync> {
  return { format: 'module', source, shortCircuit: true }
}

function compile(path: string): string {
  const { code, map, errors } = transformSync(path, readFileSync(path, 'utf8'), { sourcemap: true })
  if (errors[0]) throw new SyntaxError(errors[0].message)

  const sourceMap = Buffer.from(JSON.stringify({ ...map, sources: [pathToFileURL(path).href] }))
  return `${code}\n//# sourceMappingURL=data:application/json;base64,${sourceMap.toString('base64')}`
}

setSourceMapsSupport(true)
registerHooks({ resolve, load })
