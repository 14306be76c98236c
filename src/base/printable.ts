/**
 * Replaces control characters and bidirectional formatting characters with JSON escapes, so that untrusted text cannot
 * move the cursor or spoof a name.
 */
export function printable(text: string): string {
  // oxlint-disable-next-line no-control-regex -- matching them is the purpose
  return text.replace(/[\u0000-\u001f\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069]/g, (found) => {
    const code = found.charCodeAt(0).toString(16).padStart(4, '0')
    return `\\u${code}`
  })
}
