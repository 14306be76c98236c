import { join } from 'node:path'
import { defineConfig, type Plugin } from 'vitepress'
import llmsText from 'vitepress-plugin-llms'
import { checkAllPagesAreListed, DOCS, sidebar, toSitePath } from './contents.ts'
import { markdown, repository } from './markdown.ts'
import { search } from './search.ts'

const SITE = join(import.meta.dirname, '..')
const TITLE = 'Gamemesh'
const DESCRIPTION = 'A backend for turn-based and party games whose matches outlast any server.'

/** The address that the site is published at, such as `https://example.github.io/gamemesh`. */
const url = process.env['SITE_URL'] ? new URL(process.env['SITE_URL']) : undefined
const base = url?.pathname.replace(/\/?$/, '/') ?? '/'

/** The pages are compiled to Vue components, but they are outside the folder where Vue is installed. */
const resolveVueFromSite: Plugin = {
  name: 'resolve-vue-from-site',
  resolveId(id, _importer, options) {
    return /^vue($|\/)/.test(id) ? this.resolve(id, join(SITE, 'package.json'), options) : null
  },
}

checkAllPagesAreListed()

export default defineConfig({
  title: TITLE,
  description: DESCRIPTION,
  base,
  srcDir: DOCS,
  rewrites: toSitePath,
  ignoreDeadLinks: 'localhostLinks',
  head: [['link', { rel: 'icon', href: `${base}icon.svg` }]],
  markdown,

  // The pages have no front matter, because GitHub would show it.
  transformPageData: ({ relativePath }) =>
    relativePath === 'index.md' ? { title: TITLE, frontmatter: { layout: 'home' } } : undefined,

  themeConfig: {
    nav: [
      { text: 'Guides', link: '/start/quick-start', activeMatch: '^/(start|build|clients|operate)/' },
      { text: 'Reference', link: '/reference/client-api', activeMatch: '^/reference/' },
      // The target keeps VitePress's router away from a page that it did not build.
      { text: 'Lab', link: '/lab.html', target: '_self' },
    ],
    sidebar,
    outline: [2, 3],
    search: { provider: 'local', options: search },
    ...(repository && { socialLinks: [{ icon: 'github', link: repository }] }),
  },

  vite: {
    publicDir: join(SITE, 'public'),
    // `npm run setup` builds this bundle for the game on the first page.
    resolve: { alias: { '@gamemesh/client/local': join(SITE, '../dist/local/index.js') } },
    // Vite would find the repository's version of this dependency of Vue, and Node would then load another one.
    ssr: { noExternal: ['entities'] },
    plugins: [
      resolveVueFromSite,
      llmsText({
        title: TITLE,
        description: DESCRIPTION,
        ...(url && { domain: url.origin }),
        ignoreFiles: ['decisions/*', '**/*.ru.md'],
        injectLLMHint: false,
      }),
    ],
  },
})
