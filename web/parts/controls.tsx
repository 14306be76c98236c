import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useRef } from 'preact/hooks'
import { words } from '../console/language.ts'
import { CopyButton } from './copy-button.tsx'

/** Text to take along, such as a command. */
export function Copyable({ title, text }: { readonly title: string; readonly text: string }) {
  return (
    <section class="copyable">
      <h2>{title}</h2>
      <CopyButton name={words.copy} done={words.copied} text={() => text} />
      <pre tabIndex={0}>{text}</pre>
    </section>
  )
}

interface ActionProps {
  /** Runs after the click, or after the question has been answered with yes. */
  readonly act: () => Promise<unknown>
  readonly question?: string
  readonly kind?: 'main' | 'danger'
  readonly isOff?: boolean
  readonly children: ComponentChildren
}

/** A button for something that takes a moment. It asks first if there is a question, and shows a refusal. */
export function Action({ act, question, kind, isOff, children }: ActionProps) {
  const dialog = useRef<HTMLDialogElement>(null)
  const isBusy = useSignal(false)
  const rejection = useSignal('')
  const run = async () => {
    dialog.current?.close()
    isBusy.value = true
    rejection.value = ''
    try {
      await act()
    } catch (error) {
      rejection.value = error instanceof Error ? error.message : String(error)
    }
    isBusy.value = false
  }
  return (
    <>
      <button
        class={kind}
        disabled={isBusy.value || isOff}
        onClick={() => (question === undefined ? void run() : dialog.current?.showModal())}
      >
        {children}
      </button>
      {rejection.value !== '' && <span class="bad">{rejection.value}</span>}
      {question !== undefined && (
        <dialog ref={dialog}>
          <p>{question}</p>
          <p class="buttons">
            <button class="main" onClick={() => void run()}>
              {words.yes}
            </button>
            <button onClick={() => dialog.current?.close()}>{words.no}</button>
          </p>
        </dialog>
      )}
    </>
  )
}
