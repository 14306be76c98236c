import { useState } from 'react'
import { seat } from '../links.ts'
import { storage } from '../storage.ts'

const KEY = `chess name ${seat}`

export function useSavedName() {
  const [name, setName] = useState(() => storage('localStorage')?.getItem(KEY) ?? '')

  function saveName(next: string) {
    setName(next)
    storage('localStorage')?.setItem(KEY, next)
  }

  return [name, saveName] as const
}
