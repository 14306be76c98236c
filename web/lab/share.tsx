import { CopyButton } from '../components/copy-button.tsx'
import { strings } from './strings.ts'

/** Two ways to give somebody else the same run. */
export function Share({ command }: { readonly command: () => string }) {
  return (
    <div class="buttons">
      <CopyButton name={strings.copyLink} done={strings.copied} text={() => location.href} />
      <CopyButton name={strings.copyCommand} done={strings.copied} text={command} />
    </div>
  )
}

/** A line for a shell: `npx gamemesh sim --nodes 40`. */
export function commandLine(start: string, flags: Iterable<readonly [name: string, value: string]>): string {
  const args = [...flags].map(
    ([name, value]) => `--${name} ${/^[\w.:-]+$/.test(value) ? value : `'${value}'`}`,
  )
  return ['npx gamemesh', start, ...args].join(' ')
}
