/**
 * Load this with `node --import` to stop the store from waiting for the disk, which the durability tests must detect.
 * Set UNSAFE_LMDB to 'never-flushes' to skip flushes, or to 'does-not-wait' to respond before the commit.
 */
import { registerHooks } from 'node:module'

const UNSAFE = 'unsafe:lmdb'
/** The delay between a transaction's responses and its commit. It is long enough for a kill to land in between. */
const COMMIT_DELAY_MS = 20
const MODES: Readonly<Record<string, string>> = {
  'never-flushes': `
    export const open = (options) => lmdb.open({ ...options, noSync: true, overlappingSync: false })`,
  'shows-early': `
    export const open = (options) => lmdb.open({ ...options, overlappingSync: true })`,
  'does-not-wait': `
    export const open = (options) => {
      const root = lmdb.open(options)
      for (const name of ['transaction', 'childTransaction']) {
        const transact = root[name].bind(root)
        let last = Promise.resolve()
        root[name] = (work) => new Promise((resolve, reject) => {
          const commitLate = () => new Promise((commit) => setTimeout(commit, ${COMMIT_DELAY_MS}))
          last = last.then(() => transact(() => { resolve(work()); return commitLate() })).catch(reject)
        })
      }
      return root
    }`,
}
const mode = MODES[process.env['UNSAFE_LMDB'] ?? '']
if (mode === undefined) throw new Error(`UNSAFE_LMDB is one of ${Object.keys(MODES).join(', ')}`)

registerHooks({
  resolve(specifier, context, nextResolve) {
    if (specifier !== 'lmdb' || context.parentURL?.startsWith(UNSAFE)) return nextResolve(specifier, context)
    const { url } = nextResolve(specifier, context)
    return { url: `${UNSAFE}?${encodeURIComponent(url)}`, format: 'module', shortCircuit: true }
  },
  load(url, context, nextLoad) {
    if (!url.startsWith(UNSAFE)) return nextLoad(url, context)
    const real = JSON.stringify(decodeURIComponent(url.slice(UNSAFE.length + 1)))
    const source = `import * as lmdb from ${real}\nexport * from ${real}\n${mode}`
    return { format: 'module', source, shortCircuit: true }
  },
})
