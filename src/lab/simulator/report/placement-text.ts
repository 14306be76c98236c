import type { PolicyDay } from '../placement/run-day.ts'
import { grouped, percent, formatTable } from './format.ts'

export function formatPlacement(days: readonly PolicyDay[], seed: number): string {
  return formatTable({
    caption: `A day with ${grouped(days[0]?.starts ?? 0)} starts (seed ${seed})`,
    head: [
      'policy',
      'mean ms',
      'p95 ms',
      'overflow',
      'fullest region',
      'worst outage',
      'players relocated',
      'added latency',
      'outage overflow',
    ],
    rows: days.map(({ policy, meanMs, p95Ms, beyondCapacity, fullest, losses: [worst] }) => [
      policy,
      grouped(meanMs),
      grouped(p95Ms),
      grouped(beyondCapacity),
      fullest ? `${fullest.region} ${percent(fullest.full)}` : '-',
      ...(worst
        ? [
            `${worst.region} at ${worst.hour}:00`,
            grouped(worst.players),
            `${grouped(worst.addedMs)} ms`,
            grouped(worst.beyondCapacity),
          ]
        : []),
    ]),
  })
}
