import type { Offer } from '../../src/backend/matches/ticket.ts'
import { queueWith, runRound } from '../../test/backend/matches/matcher/support.ts'
import { mean, median, percentile } from '../statistics.ts'
import { Population, REGIONS } from './population.ts'
import type { Row } from './report.ts'

const QUEUE = queueWith({ teams: 2, teamSize: 5 })
const TICKETS = 100_000
const ROUND_INTERVAL_MS = 100
const IDLE_ROUND_INTERVAL_MS = 1_000

export function measureFullRound(repeats: number): Row {
  const population = new Population()
  const offers: Offer[] = []
  while (offers.length < TICKETS)
    offers.push(...population.nextGroup(-population.random.below(QUEUE.widenMs), QUEUE.timeoutMs))
  let matchedPercent = 0
  const samples = Array.from({ length: repeats }, () => {
    const before = process.cpuUsage()
    const proposals = runRound(offers, QUEUE, { regions: REGIONS, nowMs: 0 })
    const { user, system } = process.cpuUsage(before)
    matchedPercent = (100 * proposals.flatMap(({ teams }) => teams.flat()).length) / offers.length
    return (user + system) / 1000
  })
  const cpuMs = median(samples)
  return {
    scenario: 'One round over 100,000 tickets, 5v5 with parties',
    result: `${cpuMs.toFixed(0)} ms of CPU, ${matchedPercent.toFixed(1)}% matched`,
    values: { cpuMs, matchedPercent },
    target: { description: 'Under 1 s, at least 98% matched', isMet: cpuMs < 1_000 && matchedPercent >= 98 },
  }
}

export function measureBusyQueue(): Row {
  const { waitsMs, skillGaps } = simulateArrivals(100, 20_000)
  const values = { p95WaitSeconds: percentile(waitsMs, 0.95) / 1000, meanSkillGap: mean(skillGaps) }
  return {
    scenario: '5v5 at 100 tickets per second worldwide',
    result: `p95 wait ${values.p95WaitSeconds.toFixed(1)} s, mean team skill gap ${values.meanSkillGap.toFixed(0)}`,
    values,
    target: {
      description: 'Under 8 s, under 30',
      isMet: values.p95WaitSeconds < 8 && values.meanSkillGap < 30,
    },
  }
}

export function measureQuietQueue(): Row {
  const { waitsMs } = simulateArrivals(0.5, 10_000)
  const timeoutPercent = 100 * mean(waitsMs.map((ms) => Number(ms >= QUEUE.timeoutMs)))
  return {
    scenario: '5v5 at one ticket every 2 s worldwide',
    result: `${timeoutPercent.toFixed(1)}% time out`,
    values: { timeoutPercent },
    target: { description: 'Under 10%', isMet: timeoutPercent < 10 },
  }
}

/** Runs rounds in virtual time, on the matchmaker's schedule, until `tickets` tickets have matched or timed out. */
function simulateArrivals(ticketsPerSecond: number, tickets: number) {
  const population = new Population()
  const waiting = new Set<Offer>()
  const waitsMs: number[] = []
  const skillGaps: number[] = []
  let nextArrivalMs = 0
  let nextRoundMs = 0
  for (let nowMs = 0; waitsMs.length < tickets; nowMs += ROUND_INTERVAL_MS) {
    const finish = (offer: Offer) => waiting.delete(offer) && waitsMs.push(nowMs - offer.createdAtMs)
    while (nextArrivalMs <= nowMs) {
      const group = population.nextGroup(nextArrivalMs, QUEUE.timeoutMs)
      for (const offer of group) waiting.add(offer)
      // Each member of a party has a ticket, so a party counts as that many arrivals.
      nextArrivalMs -= (Math.log(1 - population.random.next()) * group.length * 1000) / ticketsPerSecond
      nextRoundMs = nowMs
    }
    if (nowMs < nextRoundMs) continue
    nextRoundMs = nowMs + IDLE_ROUND_INTERVAL_MS
    for (const offer of waiting) if (offer.expiresAtMs <= nowMs) finish(offer)
    for (const { teams } of runRound([...waiting], QUEUE, { regions: REGIONS, nowMs })) {
      teams.flat().forEach(finish)
      const skills = teams.map((team) => mean(team.map(({ request }) => request.skill)))
      skillGaps.push(Math.max(...skills) - Math.min(...skills))
    }
  }
  return { waitsMs, skillGaps }
}
