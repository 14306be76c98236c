import type { BucketLimits } from '../../src/base/token-buckets.ts'

export function count(value: number): string {
  return value.toLocaleString('en-US')
}

export function percent(share: number): string {
  return `${count(share * 100)}%`
}

export function bytes(size: number): string {
  if (size % 2 ** 20 === 0) return `${size / 2 ** 20} MiB`
  return size % 1024 === 0 ? `${size / 1024} KiB` : `${count(size)} bytes`
}

export function time(ms: number): string {
  const units = { day: 86_400_000, hour: 3_600_000, minute: 60_000, second: 1_000 }
  const [unit, unitMs] = Object.entries(units).find(([, length]) => ms % length === 0) ?? ['millisecond', 1]
  return (ms / unitMs).toLocaleString('en-US', { style: 'unit', unit, unitDisplay: 'long' })
}

export function byteRate({ burstUnits: burstKib, msPerUnit: msPerKib }: BucketLimits): string {
  return `${bytes(burstKib * 1024)} at once, then ${bytes(Math.round(1000 / msPerKib) * 1024)} per second`
}

export function rate({ burstUnits, msPerUnit }: BucketLimits): string {
  const refill = msPerUnit > 1000 ? `one every ${time(msPerUnit)}` : `${count(1000 / msPerUnit)} per second`
  return `${count(burstUnits)} at once, then ${refill}`
}
