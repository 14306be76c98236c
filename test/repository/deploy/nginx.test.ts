import { expect, it } from '@jest/globals'
import { readProjectFile } from '#support/project-files.ts'

it('[OPS-1060] the guide links to deploy/nginx.conf, which test/full runs', () => {
  expect(readProjectFile('docs/operate/reverse-proxies.md')).toContain('](../../deploy/nginx.conf)')
})
