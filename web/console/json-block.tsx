import { isDeeperThan } from '../../src/base/exact-json.ts'

/** Indentation grows with the square of the depth, so a small hostile value could fill megabytes. */
const MAX_INDENTED_DEPTH = 32
const BIDI_CONTROL = /\p{Bidi_Control}/gu
/** Never matches inside a string, where line breaks are escaped. */
const FLAT_ARRAY = /\[\n([^[\]{}]*)\n *\]/g

/** Shows JSON that a player may have written. */
export function JsonBlock({ value, label }: { readonly value: unknown; readonly label: string }) {
  return (
    <pre class="json" role="group" aria-label={label} tabIndex={0}>
      {formatJson(value)}
    </pre>
  )
}

/** Shows such JSON without line breaks, as in a table cell. */
export function InlineJson({ value }: { readonly value: unknown }) {
  return <code>{escapeBidiControls(JSON.stringify(value))}</code>
}

/** Puts a board's row on one line. */
function formatJson(value: unknown): string {
  const json = JSON.stringify(value, null, isDeeperThan(value, MAX_INDENTED_DEPTH) ? 0 : 2)
  return escapeBidiControls(
    json.replace(FLAT_ARRAY, (_array, items: string) => `[${items.trim().replace(/\n */g, ' ')}]`),
  )
}

/** These characters would reorder the text. */
function escapeBidiControls(json: string): string {
  return json.replace(BIDI_CONTROL, (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`)
}
