import { parseSync } from 'rolldown/utils'
import type { Sources } from '#support/project-files.ts'

/**
 * Matches `[SES-1]` or `[SES-1, SES-4]` anywhere in a test title. IDs without brackets, such as RFC-9457, are ignored.
 */
const RULE_REFERENCE = /\[((?:[A-Z]+-\d+)(?:,\s*[A-Z]+-\d+)*)\]/g
/** Matches a rule definition such as `- **SES-1** …`. */
const RULE = /^- \*\*([A-Z]+-\d+)\*\*/gm

export function parseRuleIds(spec: string): string[] {
  return [...spec.matchAll(RULE)].map((match) => match[1] ?? '')
}

/** Returns the rule IDs that test titles cite. Outside comments, only titles contain bracketed IDs. */
export function findReferencedRules(tests: Sources): Map<string, string> {
  const referenced = new Map<string, string>()
  for (const [path, source] of tests) {
    const { comments } = parseSync(path, source)
    for (const { 1: ids = '', index } of source.matchAll(RULE_REFERENCE)) {
      if (comments.some(({ start, end }) => start <= index && index < end)) continue
      for (const id of ids.split(/,\s*/)) referenced.set(id, path)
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
