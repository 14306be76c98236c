import { type KeyboardEvent, useState } from 'react'

const STEPS: Record<string, number> = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -8, ArrowDown: 8 }
/** A center pawn of the player at the bottom. */
const FIRST_INDEX = 52

/** Makes the board one tab stop instead of 64, and moves the focus within it with the arrow keys. */
export function useArrowKeys() {
  const [focused, setFocused] = useState(FIRST_INDEX)

  function onKeyDown(event: KeyboardEvent) {
    const step = STEPS[event.key]
    if (!step) return

    event.preventDefault()
    event.currentTarget.querySelectorAll('button')[focused + step]?.focus()
  }

  function focusProps(index: number) {
    return { tabIndex: index === focused ? 0 : -1, onFocus: () => setFocused(index) }
  }

  return { onKeyDown, focusProps }
}
