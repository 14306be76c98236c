// `npm run example NAME [ARGS]` runs `examples/NAME/main.ts`, or the dev server of a project from `gamemesh new`. It
// first installs the example's own dependencies, if any.
import { execSync } from 'node:child_process'
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { installProject } from './install-project.ts'

const EXAMPLES = join(import.meta.dirname, '../examples')
const has = (example: string, file: string) => existsSync(join(EXAMPLES, example, file))
const examples = readdirSync(EXAMPLES).filter(
  (example) => has(example, 'main.ts') || has(example, 'vite.config.ts'),
)

async function runScript(example: string): Promise<void> {
  const cwd = join(EXAMPLES, example)
  if (has(example, 'package.json') && !has(example, 'node_modules'))
    execSync('npm ci --no-audit --no-fund', { cwd, stdio: 'inherit' })

  await import(pathToFileURL(join(cwd, 'main.ts')).href)
}

async function runProject(example: string): Promise<void> {
  const cwd = join(EXAMPLES, example)

  // npm writes this file last, so an interrupted installation is repeated.
  if (!has(example, 'node_modules/.package-lock.json')) {
    console.log('Building the Gamemesh packages, and installing them in the example…')
    installProject(cwd)
  }

  process.chdir(cwd)
  await import(pathToFileURL(join(cwd, 'node_modules/vite/bin/vite.js')).href)
}

// Removing the name leaves the example with only its own arguments.
const [name = ''] = process.argv.splice(2, 1)
if (examples.includes(name)) {
  await (has(name, 'main.ts') ? runScript(name) : runProject(name))
} else {
  console.error(`Usage: npm run example <${examples.join('|')}> [arguments]`)
  console.error('To play the card game, run "npm start" and open http://localhost:8080/cards')
  process.exitCode = 2
}
