import { LN2, exp, ln } from './exact-math.ts'
import type { EpidemicSettings } from './settings.ts'

const MAX_PREDICTED_ROUNDS = 10_000

type Prediction = ReturnType<typeof prediction>

/**
 * Rounds until all nodes have it, without loss and on a full network; null where theory has no answer. Sources: push, Pittel
 * (1987), for several targets Fountoulakis and Panagiotou (2010); pull and push-pull, Karp et al. (2000).
 */
export function predict(settings: EpidemicSettings, intervalRounds: number): Prediction | null {
  const { nodes, fanout, topology } = settings
  if (nodes < 2) return prediction(settings, 0, 'no peers')
  if (settings.strategy === 'chain') return prediction(settings, nodes - 1, 'n - 1')
  if (topology !== 'full') return null
  switch (settings.strategy) {
    case 'push':
      return pushPrediction(settings, intervalRounds)
    case 'pull':
      return prediction(
        settings,
        spreads(nodes, 1 + fanout, 1 + fanout),
        substituteFanout('log(F+1) n + log(F+1) ln n', fanout),
      )
    case 'push-pull':
      return prediction(
        settings,
        spreads(nodes, 1 + 2 * fanout, 1 + fanout),
        substituteFanout('log(2F+1) n + log(F+1) ln n', fanout),
      )
    case 'anti-entropy':
      return prediction(settings, spreads(nodes, 3, 2), 'log3 n + log2 ln n')
    case 'broadcast':
    case 'flood':
      return prediction(settings, 1, '1')
    case 'tree':
      return prediction(settings, treeDepth(nodes, fanout), 'depth of the tree')
    default:
      return null
  }
}

function pushPrediction(settings: EpidemicSettings, intervalRounds: number): Prediction | null {
  const { nodes, fanout, repeatFanout } = settings
  if (repeatFanout === 0) return null
  if (repeatFanout === fanout && intervalRounds === 1) {
    const formula = substituteFanout('log(F+1) n + (ln n) / F', fanout)
    return prediction(settings, log(nodes, 1 + fanout) + ln(nodes) / fanout, formula)
  }
  const rounds = expectedPushRounds(settings, intervalRounds)
  return rounds === null
    ? null
    : prediction(settings, rounds, 'expected numbers, round by round, with losses')
}

/**
 * The expected number of informed nodes, hop by hop: each newly informed node sends `fanout` copies at once and then repeats
 * `repeatFanout` per interval. Ends where half of all runs have converged, if the number of uninformed nodes is Poisson.
 */
function expectedPushRounds(settings: EpidemicSettings, intervalRounds: number): number | null {
  const { nodes, fanout, repeatFanout, repeatTo, drop } = settings
  // A node first repeats at the first of its moments that is an interval away: on average half an interval later.
  const firstRepeat = Math.round(1.5 * intervalRounds)
  const informed = [0, 1]
  let fresh = 1
  for (let round = 1; round <= MAX_PREDICTED_ROUNDS; round++) {
    const missing = nodes - (informed[round] ?? 0)
    const old = (informed[Math.max(0, round - firstRepeat)] ?? 0) / nodes
    const received = old * repeatFanout * (1 - drop)
    const missedRepeats =
      repeatTo === 'in-turn' ? missedInTurn(received, round, intervalRounds) : exp(-received / intervalRounds)
    const left = missing * exp((-fanout * fresh * (1 - drop)) / nodes) * missedRepeats
    if (left < LN2) return round - 1 + (left <= 0 ? 1 : ln(missing / LN2) / ln(missing / left))
    fresh = missing - left
    informed.push(nodes - left)
  }
  return null
}

/**
 * In turn, each node is contacted once per interval: of those uninformed at its beginning, the share `heard` is informed at its
 * end, an equal part of them in each of its rounds.
 */
function missedInTurn(received: number, round: number, intervalRounds: number): number {
  const position = (round - 1) % intervalRounds
  const before = 1 - (Math.min(1, received) * position) / intervalRounds
  const after = 1 - (Math.min(1, received) * (position + 1)) / intervalRounds
  return before <= 0 ? 0 : after / before
}

/** `formula` is a text, such as `log2 n + ln n`. */
function prediction(settings: EpidemicSettings, rounds: number, formula: string) {
  const { nodes, fanout } = settings
  /** Only a rule of thumb: relayed once, a message never reaches all nodes. */
  const ruleOfThumb = fanout < 2 || nodes < 2 ? null : rounded(log(nodes, fanout))
  return { rounds: rounded(rounds), formula, ruleOfThumb }
}

/** Multiplies by `growth` up to half of all nodes; then what is missing is raised to the power `shrink` at each round. */
function spreads(nodes: number, growth: number, shrink: number): number {
  return log(nodes, growth) + Math.max(0, log(ln(nodes), shrink))
}

function substituteFanout(formula: string, fanout: number): string {
  return formula
    .replaceAll('(2F+1)', String(2 * fanout + 1))
    .replaceAll('(F+1)', String(fanout + 1))
    .replaceAll('F', String(fanout))
}

function treeDepth(nodes: number, fanout: number): number {
  let depth = 0
  for (let first = 0; first < nodes - 1; first = (first + 1) * fanout) depth += 1
  return depth
}

function log(x: number, base: number): number {
  return x <= 0 ? 0 : ln(x) / ln(base)
}

function rounded(value: number): number {
  return Math.round(value * 100) / 100
}
