import { CopyButton } from '../components/copy-button.tsx'
import { isWindows } from '../components/platform.ts'
import { strings } from './strings.ts'

/** Buttons for sharing the run, either as a link or as a shell command. */
export function Share({ command }: { readonly command: () => string }) {
  return (
    <div class="buttons">
      <CopyButton name={strings.copyLink} done={strings.copied} text={() => location.href} />
      <CopyButton name={strings.copyCommand} done={strings.copied} text={command} />
    </div>
  )
}

/** Builds a shell command, such as `./bin/gamemesh.js sim --nodes 40`, for use in a clone of the repository. */
export function commandLine(
  start: string,
  flags: Iterable<readonly [name: string, value: string]>,
  onWindows = isWindows,
): string {
  const [program, quote] = onWindows ? [String.raw`node bin\gamemesh.js`, '"'] : ['./bin/gamemesh.js', "'"]
  const args = [...flags].map(
    ([name, value]) => `--${name} ${/^[\w.:-]+$/.test(value) ? value : quote + value + quote}`,
  )
  return [program, start, ...args].join(' ')
}
