// Bundles the rules module that the argument names, and prints the result as JSON.
import { existsSync, readFileSync } from 'node:fs'
import { isBuiltin } from 'node:module'
import { dirname, extname, isAbsolute, relative } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { type Plugin, rolldown, type RolldownLog } from 'rolldown'
import { errorMessage } from '../../base/errors.ts'
import {
  assetPlaceholder,
  type BundlerOutput,
  EXPORTS_NAME,
  IMPORT_EXTENSIONS,
  JSX_OPTIONS,
  RAW_SUFFIX,
  type RulesBundle,
  rulesDigest,
} from './bundle.ts'

/** The bundler parses these files itself. Any other file is an asset. */
const SOURCE_EXTENSIONS = [...IMPORT_EXTENSIONS, '.cts', '.txt', '']

const path = process.argv[2] ?? ''
const folder = dirname(path)
const files: string[] = []

const assetImporters = new Map<string, string>()

const replaceAssets: Plugin = {
  name: 'replace-assets',
  async resolveId(specifier, importer, { kind }) {
    if (!importer || isBuiltin(specifier) || RAW_SUFFIX.test(specifier)) return null

    // The specifier is not enough, because one such as `swiper/css` has no extension.
    const resolved = await this.resolve(specifier, importer, { kind })
    if (resolved && isAbsolute(resolved.id) && !SOURCE_EXTENSIONS.includes(extname(resolved.id)))
      assetImporters.set(resolved.id, importer)
    return null
  },
  load(id) {
    const importer = assetImporters.get(id)
    if (!importer) return null
    return { code: assetPlaceholder(relative(folder, id), relative(folder, importer)), moduleType: 'js' }
  },
}

const listFiles: Plugin = {
  name: 'list-files',
  load(id) {
    if (isAbsolute(id)) files.push(id.replace(RAW_SUFFIX, ''))
  },
}

const loadRawFiles: Plugin = {
  name: 'load-raw-files',
  load(id) {
    if (!RAW_SUFFIX.test(id)) return null
    return { code: readFileSync(id.replace(RAW_SUFFIX, ''), 'utf8'), moduleType: 'text' }
  },
}

const rejectNodeModules: Plugin = {
  name: 'reject-node-modules',
  async resolveId(specifier, importer = path) {
    if (!isBuiltin(specifier)) return null

    // A package can replace a Node module through its `browser` field.
    const replacement = await this.resolve(specifier, importer)
    if (replacement && !replacement.external) return replacement
    throw new Error(`${relative(folder, importer)} imports ${specifier}, but rules cannot use Node modules`)
  },
}

async function bundle(): Promise<RulesBundle> {
  const build = await rolldown({
    input: path,
    cwd: folder,
    platform: 'browser',
    resolve: { extensions: IMPORT_EXTENSIONS },
    // `replaceAssets` comes first, so that a changed image does not change the digest.
    plugins: [replaceAssets, listFiles, loadRawFiles, rejectNodeModules],
    // Tree shaking would drop a statement whose only effect is to throw.
    treeshake: false,
    transform: { jsx: JSX_OPTIONS, define: { 'process.env.NODE_ENV': '"production"' } },
    onLog(_level, log, report) {
      if (log.code === 'UNRESOLVED_IMPORT') report('error', log)
    },
  })

  const { output } = await build.generate({
    format: 'iife',
    name: EXPORTS_NAME,
    strict: true,
    dir: folder,
    sourcemap: 'hidden',
    sourcemapExcludeSources: true,
    comments: false,
    // Without line breaks, a breakpoint can bind to the end of the previous statement.
    minify: false,
  })
  const [{ code, map }] = output
  // The bundler loads the module before its imports.
  const [source = '', ...imported] = files.filter(existsSync).map((file) => readFileSync(file, 'utf8'))
  return { code, sourceMap: map?.toString(), digest: rulesDigest(source, imported) }
}

function describeFailure(error: unknown): string {
  const first: RolldownLog | undefined = Object(error).errors?.[0]
  const [summary = ''] = stripVTControlCharacters(first?.message ?? errorMessage(error)).split('\n')
  const location = first?.id && first.loc ? ` (${relative(folder, first.id)}:${first.loc.line})` : ''
  // The bundler's own message suggests an option that the studio cannot set.
  if (summary.includes('top-level await')) return `rules cannot use top-level await${location}`
  return summary.replace(/^\[\w+\] /, '') + location
}

const result = await bundle().catch((error: unknown) => ({ error: describeFailure(error) }))
process.stdout.write(JSON.stringify({ ...result, files } satisfies BundlerOutput))
