import { useState } from 'react'
import { seat } from '../links.ts'

const KEY = `chess name ${seat}`

export function useSavedName() {
  const [name, setName] = useState(() => storage()?.getItem(KEY) ?? '')

  function saveName(next: string) {
    setName(next)
    storage()?.setItem(KEY, next)
  }

  return [name, saveName] as const
}

/** A browser that blocks cookies throws when a page reads `localStorage`. */
function storage(): Storage | undefined {
  try {
    return localStorage
  } catch {
    return undefined
  }
}
