import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { readProject, resolveImport, ROOT, type Sources } from '#support/project-files.ts'

/** Returns the anchors that GitHub generates for a page's headings. */
function anchors(page: string): string[] {
  return [...page.matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\d _-]/gu, '')
      .replaceAll(' ', '-'),
  )
}

/** Checks links to files and headings. Absolute URLs and links to the repository's CI runs are skipped. */
function brokenLinks(pages: Sources, exists: (path: string) => boolean): string[] {
  return [...pages].flatMap(([page, text]) =>
    [...text.matchAll(/(?:\]\(|<img src="|srcset=")(?![a-z]+:|\.\.\/\.\.\/actions\/)([^)"]+)/g)]
      .map(([, link = '']) => link)
      .filter((link) => {
        const [file = '', anchor] = link.split('#')
        const path = file === '' ? page : resolveImport(page, file)
        return anchor === undefined ? !exists(path) : !anchors(pages.get(path) ?? '').includes(anchor)
      })
      .map((link) => `${page}: ${link}`),
  )
}

it('[DOC-2] links between pages lead to files and headings that exist', () => {
  const pages = new Map([...readProject('*.md'), ...readProject('{bench,docs,examples,test}/**/*.md')])
  expect(brokenLinks(pages, (path) => existsSync(join(ROOT, path)))).toEqual([])
})

it('[DOC-2] the link check reports missing files and headings', () => {
  const pages = new Map([
    [
      'docs/a.md',
      '[a](../b.md#use-curl), [b](../b.md), [web](https://example.com), [c](#x), <img src="c.svg">',
    ],
    ['b.md', '## Use `curl`'],
  ])
  expect(brokenLinks(pages, (path) => pages.has(path))).toEqual(['docs/a.md: #x', 'docs/a.md: c.svg'])
})
