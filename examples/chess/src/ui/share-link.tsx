import { useState } from 'react'

export function ShareLink({ label, url }: { label: string; url: string }) {
  const [buttonText, setButtonText] = useState('Copy')

  function copy() {
    navigator.clipboard.writeText(url).then(
      () => setButtonText('Copied'),
      () => setButtonText('Blocked'),
    )
  }

  return (
    <div className="share">
      <label className="field">
        {label}
        <input readOnly value={url} onFocus={(event) => event.target.select()} />
      </label>
      {/* Only HTTPS pages and localhost can use the clipboard. */}
      <button
        className="button"
        disabled={!isSecureContext}
        onClick={copy}
        onBlur={() => setButtonText('Copy')}
      >
        {buttonText}
      </button>
    </div>
  )
}
