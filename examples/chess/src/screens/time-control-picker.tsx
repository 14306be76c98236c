interface Props<Option> {
  legend: string
  options: Option[]
  /** The ID of the chosen option. */
  value: string | undefined
  disabled?: boolean
  onChange: (option: Option) => void
}

export function TimeControlPicker<Option extends { id: string; label: string }>(props: Props<Option>) {
  const { legend, options, value, disabled, onChange } = props

  return (
    <fieldset className="field time-controls" disabled={disabled}>
      <legend>{legend}</legend>
      {options.map((option) => (
        <label key={option.id}>
          <input
            type="radio"
            name="time-control"
            checked={option.id === value}
            onChange={() => onChange(option)}
          />
          <strong>{option.id}</strong> {option.label}
        </label>
      ))}
    </fieldset>
  )
}
