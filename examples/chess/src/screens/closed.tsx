import { Alert } from '../ui/alert.tsx'

interface Props {
  title: string
  message?: string
  onClose: () => void
}

export function Closed({ title, message, onClose }: Props) {
  return (
    <div className="card">
      <h2>{title}</h2>
      <Alert message={message} />
      <button className="button primary" onClick={onClose}>
        New game
      </button>
    </div>
  )
}
