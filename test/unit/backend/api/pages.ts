import { expect } from '@jest/globals'
import type { Response } from 'supertest'

/** Checks that a page loads nothing from other origins and runs no inline script. */
export function expectSelfContained({ status, type, headers, text }: Response): void {
  expect([status, type]).toEqual([200, 'text/html'])
  expect(headers['content-security-policy']).toMatch(/^default-src 'none'; /)
  expect(headers['content-security-policy']).not.toContain("script-src 'self' 'unsafe")
  expect(text).not.toMatch(/https?:|(src|href)="\/\/|<script(?![^>]* src=)/)
  expect(text).toContain('<html lang="en">')
  expect(text).toContain('<title>')
}
