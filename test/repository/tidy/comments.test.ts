// The formatter wraps code, but it leaves comments as they are.
import { expect, it } from '@jest/globals'
import { readProject } from '#support/project-files.ts'

const MAX_COLUMNS = 120

const FOLDERS =
  '{.github,bench,bin,deploy,examples,packages,scripts,site,site/.vitepress,src,template,test,web}'
/** Build output, and the fixtures of released versions, which must never change. */
const NOT_EDITED = /\/(dist|obj|cache|compatibility\/fixtures)\//

const SLASH_COMMENT = /^\s*(\/\/|\/\*|\* )/
const HASH_COMMENT = /^\s*#/

it.each([
  ['*.js', SLASH_COMMENT],
  [`${FOLDERS}/**/*.{cs,css,js,ts,tsx}`, SLASH_COMMENT],
  ['{*.yml,.ci/*,.env.example,Dockerfile}', HASH_COMMENT],
  [`${FOLDERS}/**/{*.{conf,gd,sh,toml,yaml,yml},Caddyfile,Dockerfile}`, HASH_COMMENT],
])(`wraps the comments in %s at ${MAX_COLUMNS} columns`, (pattern, comment) => {
  const files = [...readProject(pattern)].filter(([path]) => !NOT_EDITED.test(path))
  const longLines = files.flatMap(([path, source]) =>
    source
      .split(/\r?\n/)
      .flatMap((line, index) =>
        comment.test(line) && line.length > MAX_COLUMNS ? `${path}:${index + 1}` : [],
      ),
  )

  expect(files).not.toEqual([])
  expect(longLines).toEqual([])
})
