import { posix } from 'node:path'

export type Row = readonly string[]

/** Joins paragraphs and other blocks, and omits the empty ones. */
export function blocks(...parts: ReadonlyArray<string | false | undefined>): string {
  return parts.filter(Boolean).join('\n\n')
}

export function code(text: string): string {
  return `\`${text}\``
}

export function codeBlock(language: string, text: string): string {
  return `\`\`\`${language}\n${text}\n\`\`\``
}

/** Returns an empty string if there are no rows. */
export function table(head: Row, rows: readonly Row[]): string {
  const line = (cells: Row) => `| ${cells.map((cell) => cell.replaceAll('|', String.raw`\|`)).join(' | ')} |`
  return rows.length === 0 ? '' : [head, head.map(() => '---'), ...rows].map(line).join('\n')
}

/** Turns the paths in the product's own texts, such as docs/build/rules.md, into links from a reference page. */
export function linkPages(text: string): string {
  return text.replaceAll(
    /docs\/[\w/-]+\.md/g,
    (path) => `[${path}](${posix.relative('docs/reference', path)})`,
  )
}
