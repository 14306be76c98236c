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
