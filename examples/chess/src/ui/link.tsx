import type { MouseEvent, ReactNode } from 'react'
import { pageLink } from '../links.ts'
import type { Router } from '../router.ts'

interface Props {
  router: Router
  /** Without an ID, the link leads to the home page. */
  matchId?: string
  className: string
  children: ReactNode
}

export function Link({ router, matchId, className, children }: Props) {
  function follow(event: MouseEvent) {
    const opensElsewhere = event.ctrlKey || event.metaKey || event.shiftKey
    if (opensElsewhere) return

    event.preventDefault()
    router.go(matchId)
  }

  return (
    <a className={className} href={pageLink(matchId)} onClick={follow}>
      {children}
    </a>
  )
}
