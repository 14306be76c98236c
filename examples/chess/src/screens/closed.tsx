export function Closed({ title, onClose }: { title: string; onClose: () => void }) {
  return (
    <div className="card">
      <h2>{title}</h2>
      <button className="button primary" onClick={onClose}>
        New game
      </button>
    </div>
  )
}
