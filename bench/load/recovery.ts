interface Score {
  readonly sentAtMs: number
  readonly savedAtMs: number
}

const PROMPT_MS = 1_000
const HEALTHY_SHARE = 0.9
const WINDOW_SECONDS = 5

/** Returns the share of the scores sent in the period that were saved within 1 s. */
export function promptShare(scores: readonly Score[], fromMs: number, toMs: number): number {
  const sent = scores.filter(({ sentAtMs }) => sentAtMs >= fromMs && sentAtMs < toMs)
  return sent.filter(({ sentAtMs, savedAtMs }) => savedAtMs - sentAtMs <= PROMPT_MS).length / sent.length
}

/**
 * Returns the seconds from `fromMs` until 90% of scores are saved within 1 s again, or Infinity. That must hold in the
 * first second, and in every five-second window from then until `toMs`.
 */
export function recoverySeconds(scores: readonly Score[], fromMs: number, toMs: number): number {
  const isHealthy = (second: number, length: number) =>
    promptShare(scores, fromMs + second * 1_000, fromMs + (second + length) * 1_000) >= HEALTHY_SHARE
  let recovered = Infinity
  const lastWindow = Math.floor((toMs - PROMPT_MS - fromMs) / 1_000) - WINDOW_SECONDS
  for (let second = lastWindow; second >= 0 && isHealthy(second, WINDOW_SECONDS); second--)
    if (isHealthy(second, 1)) recovered = second
  return recovered
}

/** Counts the times that fall in each whole second of the period. */
export function countPerSecond(timesMs: readonly number[], fromMs: number, toMs: number): number[] {
  const bySecond = Map.groupBy(timesMs, (atMs) => Math.floor((atMs - fromMs) / 1_000))
  const length = Math.floor((toMs - fromMs) / 1_000)
  return Array.from({ length }, (_, second) => bySecond.get(second)?.length ?? 0)
}
