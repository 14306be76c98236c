import { useEffect, useRef } from 'preact/hooks'
import type { TokenProblem } from './i18n/messages.ts'
import { Copyable } from '../components/controls.tsx'
import { readField } from '../components/form-fields.ts'
import { saveToken } from './connection.ts'
import { strings } from './language.ts'

const labels = strings.token
/** Printable ASCII only, because `fetch` throws if a header contains other characters. */
const TOKEN_PATTERN = String.raw`\s*[!-~]+\s*`

/** Prompts for an operator token and shows how to create one. */
export function TokenForm({ problem }: { readonly problem: TokenProblem }) {
  const input = useRef<HTMLInputElement>(null)
  // Focus the field to scroll it into view, because the user may have clicked a button far down the page.
  useEffect(() => input.current?.focus(), [])
  return (
    <form
      class="panel stack token"
      onSubmit={(event) => {
        event.preventDefault()
        saveToken(readField(event.currentTarget, 'token'))
      }}
    >
      <div>
        <h1 aria-live="polite">{labels.problems[problem]}</h1>
        <p class="quiet">{labels.hint}</p>
      </div>
      <Copyable title={labels.inFolder} text="npx gamemesh token admin" />
      <Copyable title={labels.withGameCompose} text="docker compose exec game gamemesh token admin" />
      <Copyable title={labels.withCloneCompose} text="docker-compose exec main gamemesh token admin" />
      <div class="fields">
        <input
          ref={input}
          name="token"
          type="password"
          placeholder={labels.field}
          aria-label={labels.field}
          pattern={TOKEN_PATTERN}
          autocomplete="off"
          required
        />
        <button class="main">{labels.submit}</button>
      </div>
    </form>
  )
}
