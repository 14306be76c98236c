// Makes VitePress read the pages as GitHub does.
import { posix } from 'node:path'
import { slug } from 'github-slugger'
import type { MarkdownOptions, MarkdownRenderer } from 'vitepress'
import { toSitePath } from './contents.ts'

const { GITHUB_SERVER_URL: server = 'https://github.com', GITHUB_REPOSITORY: name } = process.env

/** GitHub Actions sets the variables, so a fork links to itself. */
export const repository = name && `${server}/${name}`

export const markdown: MarkdownOptions = {
  anchor: { slugify: (heading) => slug(heading) },
  // The default themes have too little contrast on the background of a code block.
  theme: { light: 'github-light-high-contrast', dark: 'github-dark-default' },
  // Otherwise, text in braces would become HTML attributes.
  attrs: { disable: true },
  config: (md) => md.use(resolveLinks).use(showCodeTitles).use(labelCells).use(keepBracesInCode),
}

/** A link to anything but a page leads to the repository. If its URL is unknown, the path becomes a tooltip. */
function resolveLinks(md: MarkdownRenderer): void {
  md.core.ruler.push('resolve-links', ({ tokens, env }) => {
    const inline = tokens.flatMap((token) => token.children ?? [])

    for (const [position, link] of inline.entries()) {
      const href = link.type === 'link_open' && link.attrGet('href')
      if (!href || /^([a-z]+:|#)/.test(href)) continue

      const path = posix.join('docs', posix.dirname(env.relativePath ?? ''), href)
      if (/^docs\/.*\.md(#|$)/.test(path)) link.attrSet('href', toSitePath(href))
      else if (repository) link.attrSet('href', `${repository}/blob/main/${path}`)
      else {
        const end = inline.find((token, at) => at > position && token.type === 'link_close')
        link.attrs = [['title', `In the repository: ${path}`]]
        link.tag = 'abbr'
        if (end) end.tag = 'abbr'
      }
    }
  })
}

function showCodeTitles(md: MarkdownRenderer): void {
  const { fence } = md.renderer.rules

  md.renderer.rules.fence = (tokens, position, ...rest) => {
    const token = tokens[position]
    const [attribute = '', title] = / title="(.+?)"/.exec(token?.info ?? '') ?? []
    // VitePress would take a digit in the title for a line to highlight.
    if (token) token.info = token.info.replace(attribute, '')

    const block = fence?.(tokens, position, ...rest) ?? ''
    return title ? `<div class="code-title">${md.utils.escapeHtml(title)}</div>${block}` : block
  }
}

/** On a phone, style.css stacks the cells of a row, and shows each one's column header beside it. */
function labelCells(md: MarkdownRenderer): void {
  md.core.ruler.push('label-cells', ({ tokens }) => {
    let headers: string[] = []
    let column = 0

    for (const [position, token] of tokens.entries()) {
      if (token.type === 'table_open') headers = []
      if (token.type === 'tr_open') column = 0
      if (token.type === 'th_open')
        headers.push(tokens[position + 1]?.children?.map(({ content }) => content).join('') ?? '')
      if (token.type === 'td_open') token.attrSet('data-label', headers[column++] ?? '')
    }
  })
}

/** Vue would evaluate `{{ }}` in inline code. */
function keepBracesInCode(md: MarkdownRenderer): void {
  md.renderer.rules.code_inline = (tokens, position) =>
    `<code v-pre>${md.utils.escapeHtml(tokens[position]?.content ?? '')}</code>`
}
