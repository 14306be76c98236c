import { printable } from './terminal.ts'

/** Aligns the rows in columns below their headers. The result has no trailing newline. */
export function formatTable(headers: readonly string[], rows: ReadonlyArray<readonly string[]>): string {
  return alignColumns([headers, ...rows]).join('\n')
}

/** Returns one line for each row. Control characters in the cells are escaped. */
export function alignColumns(rows: ReadonlyArray<readonly string[]>): string[] {
  const cells = rows.map((row) => row.map(printable))
  const widths = (cells[0] ?? []).map((_, column) =>
    Math.max(...cells.map((row) => row[column]?.length ?? 0)),
  )
  return cells.map((row) =>
    row
      .map((cell, column) => (column === row.length - 1 ? cell : cell.padEnd(widths[column] ?? 0)))
      .join('  '),
  )
}

/** Returns an RFC 3339 timestamp without the milliseconds. */
export function formatTime(time: number | string): string {
  return (typeof time === 'number' ? new Date(time).toISOString() : time).replace(/\.\d+Z$/, 'Z')
}
