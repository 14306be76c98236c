// VitePress sends these functions to the browser as source code, so they cannot use anything outside their own bodies.
import type { DefaultTheme } from 'vitepress'
import { parts } from './contents.ts'

/** Keeps `match.move`, `ticket_open` and `20,000` whole, and adds the words of each name. */
function tokenize(text: string): string[] {
  const plain = text.replaceAll(/&#?\w+;|['’]s\b/g, ' ').replaceAll(/(?<=\d),(?=\d{3})/g, '')
  const names = plain.match(/[\p{L}\d]+([._][\p{L}\d]+)*/gu) ?? []
  return names.flatMap((name) => (/[._]/.test(name) ? [name, ...name.split(/[._]/)] : name))
}

/** Drops the words that only make a question, and the endings of the others, so that "upgrade" finds "Upgrading". */
function processTerm(term: string): string | null {
  const stopWords =
    /^(a|an|and|are|be|can|do|does|for|from|how|i|if|in|is|it|me|means?|my|need|of|on|or|should|that|the|there|to|we|what|when|where|which|why|with|works?|you|your)$/
  const word = term.toLowerCase()
  if (stopWords.test(word)) return null
  if (/[._\d]/.test(word)) return word

  return word.replace(/(?<=.{2}[^su])s$/, '').replace(/(?<=.{3})(ing|ed)$|(?<=.{4})e$/, '')
}

const descriptions = new Map(parts.flatMap(({ pages }) => pages.map((page) => [page.path, page.description])))

export const search: DefaultTheme.LocalSearchOptions = {
  detailedView: true,
  _render(source, { relativePath, ...env }, md) {
    // These pages would repeat the results of other pages.
    if (relativePath === 'README.md' || relativePath.endsWith('.ru.md')) return ''

    const withDescription = source.replace(
      /^# .*/m,
      (title) => `${title}\n\n${descriptions.get(relativePath) ?? ''}\n`,
    )
    return md.render(withDescription, { relativePath, ...env })
  },
  miniSearch: {
    options: { tokenize, processTerm },
    searchOptions: {
      boost: { title: 3, titles: 1, text: 1 },
      prefix: (term, position, terms) => position === terms.length - 1 && term.length > 3,
      fuzzy: (term) => (term.length > 5 && !/[._\d]/.test(term) ? 1 : false),
      // Most pages have these words in a heading, which would outweigh the rest of a query.
      boostTerm: (term) => (/^(game|gamemesh|match|player|server)$/.test(term) ? 0.25 : 1),
      boostDocument(id, _term, section) {
        if (id.includes('/decisions/')) return 0.2
        if (/\/reference\/(cql-schema|http|metrics)/.test(id)) return 0.6
        const isTopOfPage = (section?.['titles'] as string[] | undefined)?.length === 0
        return isTopOfPage ? 1.5 : 1
      },
    },
  },
}
