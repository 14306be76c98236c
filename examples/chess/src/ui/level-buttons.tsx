import { type Level, LEVELS } from '../../shared/computer.ts'

interface Props {
  legend: string
  disabled?: boolean
  onChoose: (level: Level) => void
}

export function LevelButtons({ legend, disabled, onChoose }: Props) {
  return (
    <fieldset className="field" disabled={disabled}>
      <legend>{legend}</legend>
      <div className="buttons">
        {LEVELS.map((level) => (
          <button key={level} className="button" onClick={() => onChoose(level)}>
            {level}
          </button>
        ))}
      </div>
    </fieldset>
  )
}
