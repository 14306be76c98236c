import type { Sources } from './project-files.ts'
import { readSource } from './source-text.ts'

/** `[SES-1]` or `[SES-1, SES-4]` at any place of a test's title; ids of other worlds (RFC-9457) stand without brackets. */
const RULE_REFERENCE = /\[((?:[A-Z]+-\d+)(?:,\s*[A-Z]+-\d+)*)\]/g
/** A rule's line: `- **SES-1** …`. */
const RULE = /^- \*\*([A-Z]+-\d+)\*\*/gm

export function parseRuleIds(spec: string): string[] {
  return [...spec.matchAll(RULE)].map((match) => match[1] ?? '')
}

/** The ids that titles quote: titles are string literals, and no other string carries such brackets. */
export function findReferencedRules(tests: Sources): Map<string, string> {
  const referenced = new Map<string, string>()
  for (const [path, source] of tests) {
    for (const literal of readSource(source).strings) {
      for (const [, ids = ''] of literal.matchAll(RULE_REFERENCE)) {
        for (const id of ids.split(/,\s*/)) referenced.set(id, path)
      }
    }
  }
  return referenced
}

export interface SpecErrors {
  readonly duplicates: string[]
  readonly untested: string[]
  readonly unknown: string[]
}

export function findSpecErrors(spec: string, tests: Sources): SpecErrors {
  const rules = parseRuleIds(spec)
  const referenced = findReferencedRules(tests)
  return {
    duplicates: rules.filter((id, index) => rules.indexOf(id) !== index),
    untested: rules.filter((id) => !referenced.has(id)),
    unknown: [...referenced].filter(([id]) => !rules.includes(id)).map(([id, path]) => `${id} in ${path}`),
  }
}
