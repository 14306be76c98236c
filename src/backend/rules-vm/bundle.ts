import { createHash } from 'node:crypto'
import { SourceMap } from 'node:module'

/** The extensions that an import can omit. */
export const IMPORT_EXTENSIONS = ['.ts', '.mts', '.js', '.mjs', '.cjs', '.json']
/** Vite's suffix for importing a file as a string. */
export const RAW_SUFFIX = /\?raw$/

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
