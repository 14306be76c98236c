import { QUEUE_FIELDS } from '../../src/backend/config/queue-fields.ts'
import { blocks, code } from './markdown.ts'

export function queueFields(): string {
  const entries = Object.entries(QUEUE_FIELDS).map(([name, { description, expected, fallback }]) => {
    const [meaning, whenUnset = 'none'] = description.split(' Default: ')
    const defaultValue = fallback === undefined ? whenUnset : code(JSON.stringify(fallback))
    const value = expected.replaceAll(/\{\w+\}|\w+:\/\//g, code)
    return blocks(`### ${code(name)}`, meaning, `**Value:** ${value} · **Default:** ${defaultValue}`)
  })
  return blocks(...entries)
}
