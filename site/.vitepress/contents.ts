// docs/README.md is the only list of pages. The sidebar, llms.txt and the search all read it.
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { DefaultTheme } from 'vitepress'

export const DOCS = join(import.meta.dirname, '../../docs')

/** These pages are linked from a listed page instead. */
const SUBPAGES = /^(decisions|gossip\/challenges)\//

const index = readFileSync(join(DOCS, 'README.md'), 'utf8')

export const parts = index
  .split(/^## /m)
  .slice(1)
  .map((section) => ({
    title: section.slice(0, section.indexOf('\n')),
    pages: [...section.matchAll(/^- \[(.+?)\]\((.+?\.md)\): (.+)$/gm)].map(
      ([, title = '', path = '', description = '']) => ({
        title,
        path,
        description,
      }),
    ),
  }))

/** GitHub shows a folder's README.md, and a web server shows its index. */
export function toSitePath(path: string): string {
  return path.replace(/(^|\/)README\.md/, '$1index.md')
}

export const sidebar: DefaultTheme.SidebarItem[] = parts.map(({ title, pages }, position) => ({
  text: title,
  collapsed: position > 0,
  items: pages.map((page) => ({
    text: page.title,
    link: `/${toSitePath(page.path).replace(/(index)?\.md$/, '')}`,
  })),
}))

export function checkAllPagesAreListed(): void {
  const unlisted = globSync('**/*.md', { cwd: DOCS })
    .map((path) => path.replaceAll('\\', '/'))
    .filter((path) => path !== 'README.md' && !SUBPAGES.test(path) && !index.includes(`](${path})`))

  if (unlisted.length > 0)
    throw new Error(`Add these pages to a list in docs/README.md: ${unlisted.join(', ')}`)
}
