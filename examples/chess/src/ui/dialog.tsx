import type { ReactNode, SyntheticEvent } from 'react'

interface Props {
  title: string
  closeLabel?: string
  onClose: () => void
  children: ReactNode
}

export function Dialog({ title, closeLabel = 'Cancel', onClose, children }: Props) {
  function requestClose(event: SyntheticEvent) {
    event.preventDefault()
    onClose()
  }

  return (
    <dialog ref={showWhileMounted} aria-label={title} onCancel={requestClose}>
      <div className="card">
        <h2>{title}</h2>
        {children}
        <button className="button" onClick={onClose}>
          {closeLabel}
        </button>
      </div>
    </dialog>
  )
}

function showWhileMounted(dialog: HTMLDialogElement) {
  dialog.showModal()
  return () => dialog.close()
}
