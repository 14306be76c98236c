import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const ROOT = join(import.meta.dirname, '../..')

/** Applies a diff whose hunks are separated by `@@` lines. Each hunk must match exactly one place. */
export function applyDiff(path: string, diff: string): void {
  let text = readFileSync(path, 'utf8')

  for (const hunk of diff.split('\n@@\n')) {
    const without = (sign: string) =>
      hunk
        .split('\n')
        .filter((line) => !line.startsWith(sign))
        .map((line) => line.slice(1))
        .join('\n')
    const around = text.split(without('+'))
    if (around.length !== 2)
      throw new Error(`this hunk matches ${around.length - 1} places in ${path}:\n${hunk}`)
    text = around.join(without('-'))
  }

  writeFileSync(path, text)
}

/**
 * Copies the starter, and applies each of a guide's code blocks that names a file.
 * With a `heading`, it applies only that section. The project imports the built packages.
 */
export function followGuide(guide: string, heading?: string): Disposable & { readonly folder: string } {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'gamemesh-guide-')))
  cpSync(join(ROOT, 'template'), folder, { recursive: true })
  linkPackages(join(folder, 'node_modules'))
  applyGuide(folder, guide, heading)

  return { folder, [Symbol.dispose]: () => rmSync(folder, { recursive: true, force: true, maxRetries: 10 }) }
}

/** The lobbies guide builds on the React guide's project, not on the starter. */
export function followLobbiesGuide(): ReturnType<typeof followGuide> {
  const project = followGuide('docs/clients/react.md', '# React')
  applyGuide(project.folder, 'docs/clients/react.md', 'Add React to a project')
  applyGuide(project.folder, 'docs/build/lobbies.md', 'List open lobbies')
  applyGuide(project.folder, 'docs/build/lobbies.md', 'Show names, chat and a rematch')
  return project
}

function applyGuide(folder: string, guide: string, heading?: string): void {
  const page = readFileSync(join(ROOT, guide), 'utf8')
  const text = heading ? page.split(/^## /m).find((section) => section.startsWith(`${heading}\n`)) : page
  if (!text) throw new Error(`${guide} has no section "${heading}"`)

  const blocks = text.matchAll(/^```(\w+) title="(.+?)"\n(.*?)\n```$/gms)
  for (const [, language, name = '', code = ''] of blocks) {
    if (language === 'diff') applyDiff(join(folder, name), code)
    else writeFileSync(join(folder, name), code)
  }
}

export function linkPackages(modules: string): void {
  const client = join(modules, '@gamemesh/client')
  mkdirSync(client, { recursive: true })
  cpSync(join(ROOT, 'packages/client/package.json'), join(client, 'package.json'))
  symlinkSync(join(ROOT, 'dist'), join(client, 'dist'), 'junction')

  symlinkSync(ROOT, join(modules, 'gamemesh'), 'junction')
  for (const name of ['@types', 'react', 'react-dom', 'vite'])
    symlinkSync(join(ROOT, 'node_modules', name), join(modules, name), 'junction')
}
