import { execFileSync, spawnSync } from 'node:child_process'

export function run(command: string, args: readonly string[]): void {
  console.log(`$ ${command} ${args.join(' ')}`)
  execFileSync(command, args, { stdio: 'inherit' })
}

/** Runs a registry lookup. Any failure other than `notFound` throws, so that an outage never replaces a release. */
export function isPublished(command: string, args: readonly string[], notFound: RegExp): boolean {
  const { status, stderr, error } = spawnSync(command, args, { encoding: 'utf8' })
  if (error) throw error
  if (status === 0) return true
  if (notFound.test(stderr)) return false

  throw new Error(`"${command} ${args.join(' ')}" failed:\n${stderr}`)
}
