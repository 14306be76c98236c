/** Returns the flag that makes a Node process report another version. Its child processes report the real one. */
export function pretendNode(version: string): string {
  const code = `Object.defineProperty(process.versions, 'node', { value: '${version}' })`
  return `--import=data:text/javascript,${encodeURIComponent(code)}`
}
