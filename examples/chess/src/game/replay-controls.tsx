import type { Replay } from '../hooks/use-replay.ts'
import { Alert } from '../ui/alert.tsx'

export function ReplayControls({ index, last, goTo, error }: Replay) {
  if (last < 1) return <Alert message={error} />

  // A button that became `disabled` would lose the keyboard's focus.
  return (
    <div className="replay">
      <button
        className="button"
        aria-label="Previous move"
        aria-disabled={index === 0}
        onClick={() => goTo(index - 1)}
      >
        ‹
      </button>
      <input
        type="range"
        aria-label="Replay"
        max={last}
        value={index}
        onChange={(event) => goTo(event.target.valueAsNumber)}
      />
      <button
        className="button"
        aria-label="Next move"
        aria-disabled={index === last}
        onClick={() => goTo(index + 1)}
      >
        ›
      </button>
    </div>
  )
}
