// Limits the TypeScript client to the globals of React Native 0.89, plus the polyfill that the guide requires. Browsers
// and Node have these too, so one run of the suite covers them all. Node's own `fetch` and `WebSocket` need the other
// globals, so those are shadowed in the client's modules instead of being deleted.
import { registerHooks } from 'node:module'
import { runInNewContext } from 'node:vm'

const CLIENT = new URL('../../../src/client/', import.meta.url).href

const LANGUAGE: string[] = runInNewContext('Object.getOwnPropertyNames(globalThis)')

/** Before you add a name, check that React Native or its Hermes engine defines it. */
const PLATFORM = [
  'AbortController',
  'AbortSignal',
  'TextEncoder',
  'URL',
  'WebSocket',
  'atob',
  'btoa',
  'clearInterval',
  'clearTimeout',
  'queueMicrotask',
  'setInterval',
  'setTimeout',
  'structuredClone',
]

const shared = [...LANGUAGE, ...PLATFORM]

export const globals = {
  ...Object.fromEntries(shared.map((name) => [name, Reflect.get(globalThis, name)])),
  crypto: { getRandomValues: crypto.getRandomValues.bind(crypto) },
  performance: { now: () => performance.now() },
  // A response has no stream.
  fetch: async (url: string, init: RequestInit) =>
    Object.defineProperty(await fetch(url, init), 'body', { value: undefined }),
}

for (const name of ['canParse', 'parse']) Reflect.deleteProperty(URL, name)
// Older browsers lack these two.
for (const name of ['any', 'timeout']) Reflect.deleteProperty(AbortSignal, name)

const shadowed = Object.getOwnPropertyNames(globalThis).filter((name) => !shared.includes(name))
/** It has no line break, so that stack traces keep their line numbers. */
const prelude = `import { globals as globalThis } from ${JSON.stringify(import.meta.url)}; const { ${shadowed.join()} } = globalThis;`

registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context)
    if (!url.startsWith(CLIENT)) return loaded
    return { ...loaded, source: prelude + (loaded.source as Buffer).toString() }
  },
})
