// `npm run example NAME [ARGS]` runs `examples/NAME/main.ts`. It first installs the example's own dependencies, if any.
import { execSync } from 'node:child_process'
import { existsSync, readdirSync } from 'node:fs'

const EXAMPLES = new URL('../examples/', import.meta.url)
const entryPoint = (example: string) => new URL(`${example}/main.ts`, EXAMPLES)
const examples = readdirSync(EXAMPLES).filter((example) => existsSync(entryPoint(example)))

// Removing the name leaves the example with only its own arguments.
const [name = ''] = process.argv.splice(2, 1)
if (examples.includes(name)) {
  const cwd = new URL(`${name}/`, EXAMPLES)
  if (existsSync(new URL('package.json', cwd)) && !existsSync(new URL('node_modules', cwd)))
    execSync('npm ci --no-audit --no-fund', { cwd, stdio: 'inherit' })
  await import(entryPoint(name).href)
} else {
  console.error(`Usage: npm run example <${examples.join('|')}> [arguments]`)
  process.exitCode = 2
}
