const COLORS = 4

/** The colour of a region: always the same while the regions are. */
export function regionColor(region: string, regions: readonly string[]): string {
  return `--region-${Math.max(0, regions.indexOf(region)) % COLORS}`
}

/** The value of a colour token now. It changes with the theme. */
export function tokenValue(name: string): string {
  const probe = document.createElement('i')
  probe.style.color = `var(${name})`
  document.body.append(probe)
  const { color } = getComputedStyle(probe)
  probe.remove()
  return color
}
