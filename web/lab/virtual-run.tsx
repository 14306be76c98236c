import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { errorMessage } from '../../src/base/errors.ts'
import type * as data from '../../src/base/report.ts'
import { readFields } from '../components/form-fields.ts'
import { Report } from '../report/report.tsx'
import { setAddress } from './address.ts'
import { Share } from './share.tsx'
import { strings } from './strings.ts'

interface VirtualRunProps {
  /** As the address names it. */
  readonly name: string
  readonly command: (params: URLSearchParams) => string
  /** Takes a moment, in which the page stands still. */
  readonly run: (params: URLSearchParams) => Promise<data.Report> | data.Report
  /** The fields of the form. */
  readonly children: ComponentChildren
}

/** A form, and the report of the run that it describes. */
export function VirtualRun({ name, command, run, children }: VirtualRunProps) {
  const form = useRef<HTMLFormElement>(null)
  const report = useSignal<data.Report | undefined>(undefined)
  const state = useSignal({ text: '', isBad: false })
  const params = () => (form.current ? readFields(form.current) : new URLSearchParams())
  const start = async () => {
    state.value = { text: strings.running, isBad: false }
    setAddress(name, params())
    // The browser shows this before the run begins.
    await new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)))
    try {
      report.value = await run(params())
      state.value = { text: '', isBad: false }
    } catch (error) {
      state.value = { text: errorMessage(error), isBad: true }
    }
  }
  useEffect(() => void start(), [])
  const { text, isBad } = state.value
  return (
    <>
      <form
        ref={form}
        class="panel fields"
        onSubmit={(event) => {
          event.preventDefault()
          void start()
        }}
      >
        {children}
        <button class="main">{strings.run}</button>
        <Share command={() => command(params())} />
        <span role="status" class={isBad ? 'bad' : 'quiet'}>
          {text}
        </span>
      </form>
      {report.value && <Report report={report.value} />}
    </>
  )
}
