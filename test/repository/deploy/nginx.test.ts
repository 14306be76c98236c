import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from '@jest/globals'

const read = (path: string) => readFileSync(join(import.meta.dirname, '../../..', path), 'utf8')

it('[OPS-1060] the guide shows deploy/nginx.conf, which test/full runs', () => {
  const withoutHeading = read('deploy/nginx.conf').replace(/^#.*\n/, '')
  expect(read('docs/operate/reverse-proxies.md')).toContain(`\`\`\`nginx\n${withoutHeading}\`\`\``)
})
