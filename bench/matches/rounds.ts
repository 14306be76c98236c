import type { Offer } from '../../src/backend/matchmaking/ticket.ts'
import { queueWith, runBackfill, runRound, vacancy } from '../../test/support/backend/matcher-samples.ts'
import { mean, median, percentile } from '../statistics.ts'
import { Population, REGIONS } from './population.ts'
import type { Row } from './report.ts'

const QUEUE = queueWith({ teams: 2, teamSize: 5 })
const ROUND = { regions: REGIONS, nowMs: 0 }
const TICKETS = 100_000
const OPEN_MATCHES = 5_000
const ROUND_INTERVAL_MS = 100
const IDLE_ROUND_INTERVAL_MS = 1_000

export function measureFullRound(repeats: number): Row {
  const offers = createBacklog()
  let matchedPercent = 0
  const samples = Array.from({ length: repeats }, () =>
    measureCpuMs(() => {
      const proposals = runRound(offers, QUEUE, ROUND)
      matchedPercent = (100 * proposals.flatMap(({ teams }) => teams.flat()).length) / offers.length
    }),
  )
  const cpuMs = median(samples)
  return {
    scenario: 'One round over 100,000 tickets, 5v5 with parties',
    result: `${cpuMs.toFixed(0)} ms of CPU, ${matchedPercent.toFixed(1)}% matched`,
    values: { cpuMs, matchedPercent },
    target: {
      description: 'At least 98% matched. Regression limit: 1.8 s',
      isMet: cpuMs <= 1_800 && matchedPercent >= 98,
    },
  }
}

/** Every fifth match is too strong for any ticket, so the round cannot stop early. */
export function measureBackfillRound(repeats: number): Row {
  const offers = createBacklog()
  const vacancies = Array.from({ length: OPEN_MATCHES }, (_, index) => {
    const skill = index % 5 === 0 ? 9_000 : (offers[index]?.request.skill ?? 0)
    const regions = [REGIONS[index % REGIONS.length] ?? '']
    return vacancy(`match-${index}`, {
      regions,
      freeSeats: [index % 3, 1],
      lowestSkill: skill,
      highestSkill: skill + 50,
    })
  })
  let seated = 0
  const ratios = Array.from({ length: repeats }, () => {
    const withoutMs = measureCpuMs(() => runRound(offers, QUEUE, ROUND))
    const withMs = measureCpuMs(() => {
      const claimed = new Set(
        runBackfill(offers, vacancies, QUEUE, ROUND).flatMap(({ groups }) => groups.flat()),
      )
      seated = claimed.size
      runRound(
        offers.filter((offer) => !claimed.has(offer)),
        QUEUE,
        ROUND,
      )
    })
    return withMs / withoutMs
  })
  const ratio = median(ratios)
  return {
    scenario: 'The same round with 5,000 open matches',
    result: `${ratio.toFixed(2)} times the CPU, ${seated} players seated`,
    values: { ratio, seated },
    target: { description: 'At most 2 times', isMet: ratio <= 2 },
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

function createBacklog(): Offer[] {
  const population = new Population()
  const offers: Offer[] = []
  while (offers.length < TICKETS)
    offers.push(...population.nextGroup(-population.random.below(QUEUE.widenMs), QUEUE.timeoutMs))
  return offers
}

function measureCpuMs(work: () => unknown): number {
  const before = process.cpuUsage()
  work()
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1000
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
