import { expect, it } from '@jest/globals'
import { readProjectFile } from '#support/project-files.ts'

/** Extracts the parts of a README that must not differ between languages. */
function outline(path: string) {
  const page = readProjectFile(path)
  const find = (pattern: RegExp) => [...page.matchAll(pattern)].map(([, found = '']) => found)
  return {
    structure: find(/^(#+ |- |\|)/gm),
    code: find(/^```(?:sh|sql|ts|json)\n(.*?)^```/gms).map((code) =>
      code.replaceAll(/(^| +)(#|\/\/) .*/gm, ''),
    ),
    inlineCode: find(/(?<!`)`([^`\n]+)`/g),
    links: find(/\]\(([^)]+)\)/g).map((link) => link.replace('.ru.md', '.md')),
  }
}

it('[DOC-21] README.md and README.ru.md have the same sections, commands and links', () => {
  expect(outline('README.ru.md')).toEqual(outline('README.md'))
})

it.each([
  ['README.md', 'src/cli/run-cli.ts'],
  ['README.md', 'docs/README.md'],
  ['README.md', 'site/.vitepress/config.ts'],
  ['README.md', 'package.json'],
  ['README.md', 'packages/gamemesh/README.md'],
  ['README.md', 'packages/client/README.md'],
  ['README.md', 'src/backend/api/openapi/openapi.ts'],
  ['README.md', 'web/console/i18n/pages/overview.ts'],
  ['README.ru.md', 'web/console/i18n/pages/overview.ts'],
])('[DOC-22] the first sentence of %s also describes Gamemesh in %s', (readme, path) => {
  const [, description] = /^Gamemesh (?:is a|—) (.+?\.)/m.exec(readProjectFile(readme)) ?? []
  expect(readProjectFile(path)).toContain(description)
})
