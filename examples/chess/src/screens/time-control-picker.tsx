import { TIME_CONTROLS, type TimeControl } from '../../shared/time-controls.ts'

interface Props {
  value: TimeControl | undefined
  disabled: boolean
  onChange: (id: string) => void
}

export function TimeControlPicker({ value, disabled, onChange }: Props) {
  return (
    <fieldset className="field time-controls" disabled={disabled}>
      <legend>Minutes + seconds per move</legend>
      {TIME_CONTROLS.map(({ id, label }) => (
        <label key={id}>
          <input type="radio" name="time-control" checked={id === value?.id} onChange={() => onChange(id)} />
          <strong>{id}</strong> {label}
        </label>
      ))}
    </fieldset>
  )
}
