import { useState } from 'react'
import { AGAINST_COMPUTER, TIME_CONTROLS } from '../../shared/time-controls.ts'
import { TimeControlPicker } from '../screens/time-control-picker.tsx'
import { LevelButtons } from '../ui/level-buttons.tsx'
import type { Settings } from './use-local-game.ts'

export function NewGame({ isSaved, onStart }: { isSaved: boolean; onStart: (settings: Settings) => void }) {
  const [timeControl, setTimeControl] = useState(AGAINST_COMPUTER.id)

  return (
    <div className="card">
      <h2>Play chess offline</h2>
      <p className="hint">
        {isSaved
          ? 'The game is saved on this device, and your clock stops while you are away.'
          : 'The game will not be saved, so it ends when you leave this page.'}
      </p>
      <TimeControlPicker
        legend="Time control"
        options={TIME_CONTROLS}
        value={timeControl}
        onChange={({ id }) => setTimeControl(id)}
      />
      <LevelButtons legend="Play the computer" onChoose={(level) => onStart({ level, timeControl })} />
    </div>
  )
}
