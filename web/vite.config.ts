import { join } from 'node:path'
import { defineConfig, type UserConfig } from 'vite'

const inFolder = (name: string) => join(import.meta.dirname, name)

// These are the oldest browsers that the pages support. Vite converts newer syntax, but adds no missing APIs.
const TOOL_BROWSERS = ['chrome122', 'firefox135', 'ios18.4']
const PLAYER_BROWSERS = ['chrome100', 'firefox100', 'ios15.4']

/** `scripts/build-web.js` runs these builds in this order, except for `site`. */
const BUILDS: Readonly<Record<string, UserConfig['build']>> = {
  /** The script that is inlined in standalone reports. */
  replay: {
    emptyOutDir: true,
    rolldownOptions: {
      input: inFolder('report/replay.tsx'),
      output: { format: 'iife', entryFileNames: '[name].js' },
    },
  },
  /** The server-side renderer, which runs in Node. */
  render: {
    ssr: inFolder('render.tsx'),
    rolldownOptions: { output: { format: 'cjs', entryFileNames: '[name].cjs' } },
  },
  /** The static pages that Gamemesh servers deliver to the browser. */
  pages: {
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    rolldownOptions: {
      input: {
        console: inFolder('console.html'),
        gossiper: inFolder('gossiper.html'),
        lab: inFolder('lab.html'),
      },
    },
  },
  /** The card game, which Gamemesh serves alongside the console. */
  cards: {
    target: PLAYER_BROWSERS,
    outDir: inFolder('../dist/web'),
    modulePreload: { polyfill: false },
    // The code for pass-and-play has license notices.
    rolldownOptions: {
      input: inFolder('../examples/cards/cards.html'),
      output: { comments: { legal: true } },
    },
  },
  /** The Lab on the documentation site, where it has no server. */
  site: {
    outDir: inFolder('../site/public'),
    emptyOutDir: true,
    assetsInlineLimit: 0,
    // The site uses the Lab's icon, so it needs a fixed name.
    rolldownOptions: { input: inFolder('lab.html'), output: { assetFileNames: '[name][extname]' } },
  },
}

export default defineConfig(({ mode }) => ({
  root: mode === 'cards' ? inFolder('../examples/cards') : import.meta.dirname,
  // Local play runs in browsers only as a bundle, which imports the compiled client. A page must use that same copy.
  resolve: {
    alias: {
      '@gamemesh/client/local': inFolder('../dist/local/index.js'),
      '@gamemesh/client': inFolder('../dist/client/index.js'),
    },
  },
  base: './',
  define: { IS_ON_SITE: mode === 'site' },
  oxc: { jsx: { runtime: 'automatic', importSource: 'preact' } },
  ssr: { noExternal: true },
  build: { outDir: '../dist/web', emptyOutDir: false, target: TOOL_BROWSERS, ...BUILDS[mode] },
}))
