/** Returns undefined outside a browser, and in frames that are not allowed to use storage. */
export function getSessionStorage(): Storage | undefined {
  try {
    return globalThis.document && globalThis.sessionStorage
  } catch {
    return undefined
  }
}
