import { expect, it } from '@jest/globals'
import { printPageUrl } from '#src/platform/http/print-page-url.ts'

function print(host: string, isTTY: boolean): string {
  let printed = ''
  printPageUrl({ protocol: 'http', host, port: 8080 }, { isTTY, write: (text) => (printed += text) })
  return printed
}

it.each([
  ['', 'http://localhost:8080'],
  ['0.0.0.0', 'http://localhost:8080'],
  ['::', 'http://localhost:8080'],
  ['192.0.2.1', 'http://192.0.2.1:8080'],
  ['::1', 'http://[::1]:8080'],
])('[CLI-2201] a terminal shows the URL of a page that is served on %j', (host, url) => {
  expect(print(host, true)).toBe(`Open ${url}\n`)
})

it('[CLI-2201] redirected output does not get the URL', () => {
  expect(print('0.0.0.0', false)).toBe('')
})
