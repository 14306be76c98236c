// `npm run example NAME [ARGS]` runs `examples/NAME/main.ts`.
import { existsSync, readdirSync } from 'node:fs'

const EXAMPLES = new URL('../examples/', import.meta.url)
const entryPoint = (example: string) => new URL(`${example}/main.ts`, EXAMPLES)
const examples = readdirSync(EXAMPLES).filter((example) => existsSync(entryPoint(example)))

// Removing the name leaves the example with only its own arguments.
const [name = ''] = process.argv.splice(2, 1)
if (examples.includes(name)) await import(entryPoint(name).href)
else {
  console.error(`Usage: npm run example <${examples.join('|')}> [arguments]`)
  process.exitCode = 2
}
