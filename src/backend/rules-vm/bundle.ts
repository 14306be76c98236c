import { createHash } from 'node:crypto'
import { SourceMap } from 'node:module'

/** The extensions that an import can omit. */
export const IMPORT_EXTENSIONS = ['.ts', '.mts', '.js', '.mjs', '.cjs', '.tsx', '.jsx', '.json']
/** Vite's suffix for importing a file as a string. */
export const RAW_SUFFIX = /\?raw$/
/** Overrides `"jsx": "preserve"` in a project's tsconfig.json, because no later step would compile the JSX. */
export const JSX_OPTIONS = { runtime: 'automatic' } as const

/** The global variable to which a bundle assigns the module's exports. */
export const EXPORTS_NAME = 'gamemeshRules'
/** The bundle's name in V8's stack traces. Under a debugger, a hash follows it. */
export const SCRIPT_NAME = 'gamemesh-rules'

const POSITION = new RegExp(String.raw`${SCRIPT_NAME}(?:-\w+)?:(\d+):(\d+)`)

/** A rules module and its imports as one script. */
export interface RulesBundle {
  readonly code: string
  readonly sourceMap?: string | undefined
  /** The `rulesDigest` of the source files. Absent if `code` is the only source. */
  readonly digest?: string
}

/** What the bundler prints. `files` lists the paths of the source files that it read. */
export type BundlerOutput = (RulesBundle | { readonly error: string }) & { readonly files: readonly string[] }

/**
 * Hashes the contents of a module and of the files that it imports. Paths, line endings and the order of the imported
 * files differ between machines, and the bundler's output differs between versions, so none of them counts.
 */
export function rulesDigest(source: string, importedSources: readonly string[] = []): string {
  const hash = (content: string) =>
    createHash('sha256').update(content.replaceAll('\r\n', '\n')).digest('hex')
  return hash([hash(source), ...new Set(importedSources.map(hash).sort())].join(' '))
}

/**
 * Returns the source of the module that replaces an asset, such as an image or a stylesheet. A file often has both the
 * rules' constants and the page's pictures, so the import must succeed. But only the page's build knows the asset's
 * URL, and a made-up one would reach players as a broken image, so any use of the value throws.
 */
export function assetPlaceholder(asset: string, importer: string): string {
  const message =
    `${importer} imports ${asset}, which only the page can use. ` +
    'Use an ID instead and let the page look up the file, or add ?raw to import its text'
  // The stack trace starts at the line that used the value, because the asset has no source to show.
  return `function fail() {
      const error = new Error(${JSON.stringify(message)})
      Error.captureStackTrace(error, fail)
      throw error
    }
    export default new Proxy({}, { get: fail, ownKeys: fail })`
}

/** Returns a function that keeps only the studio's frames of a stack trace, and names their source files and lines. */
export function createStackMapper({ sourceMap }: RulesBundle): (stack: string) => string {
  const map = sourceMap === undefined ? undefined : new SourceMap(JSON.parse(sourceMap))

  function toSource(position: string, line: string, column: string): string {
    const origin = map?.findOrigin(Number(line), Number(column)) ?? {}
    return 'fileName' in origin && 'lineNumber' in origin
      ? [origin.fileName, origin.lineNumber].join(':')
      : position
  }

  return (stack) =>
    stack
      .split('\n')
      .filter((frame) => POSITION.test(frame))
      .map((frame) => frame.trim().replace(POSITION, toSource))
      .join('\n')
}
