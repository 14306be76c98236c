import type { Queue } from '../queue.ts'
import type { Group } from './groups.ts'

interface Team {
  readonly groups: Group[]
  players: number
}

/** The groups that have been picked for one match. */
export class Lineup {
  /** The group that the match is built around. Its wait time determines the skill window. */
  readonly anchor: Group
  readonly groups: Group[] = []
  players = 0
  readonly #queue: Queue
  readonly #skillWindow: number
  /** Contains only teams that have players. */
  readonly #teams: Team[] = []
  #lowestSkill = Infinity
  #highestSkill = -Infinity

  constructor(queue: Queue, skillWindow: number, anchor: Group) {
    this.anchor = anchor
    this.#queue = queue
    this.#skillWindow = skillWindow
    this.tryAdd(anchor)
  }

  get isFull(): boolean {
    return this.players === this.#queue.teams * this.#queue.teamSize
  }

  /**
   * A party cannot be split across teams. A lineup with only one party is therefore unplayable, even if the party has
   * `minPlayers` members. The exception is a live queue that lets one player start, because the rules of such a queue
   * fill the other teams.
   */
  get isPlayable(): boolean {
    const { minPlayers, teams, isAsync } = this.#queue
    if (minPlayers === 1 && !isAsync) return true
    return this.players >= minPlayers && (this.groups.length > 1 || teams === 1)
  }

  /** Adds the group if a team has room for it and the lineup's skill range stays within the skill window. */
  tryAdd(group: Group): void {
    const lowestSkill = Math.min(this.#lowestSkill, group.skill)
    const highestSkill = Math.max(this.#highestSkill, group.skill)
    if (highestSkill - lowestSkill > this.#skillWindow) return
    // Filling the first team that has room keeps the other teams free for large parties.
    const team = this.#teams.find(({ players }) => players + group.size <= this.#queue.teamSize)
    if (team) addToTeam(team, group)
    else if (this.#teams.length < this.#queue.teams)
      this.#teams.push({ groups: [group], players: group.size })
    else return
    this.groups.push(group)
    this.players += group.size
    this.#lowestSkill = lowestSkill
    this.#highestSkill = highestSkill
  }

  /** Balances the teams by size first, and then by total skill. No returned team is empty. */
  balancedTeams(): Group[][] {
    const teams = (this.#spreadEvenly() ?? this.#teams).map(({ groups }) => [...groups])
    let swapsLeft = this.groups.length
    while (swapsLeft > 0 && swapToBalance(teams)) swapsLeft--
    return teams
  }

  /** Assigns the groups from largest to smallest, each to the smallest team. Returns undefined if one does not fit. */
  #spreadEvenly(): Team[] | undefined {
    const length = Math.min(this.#queue.teams, this.groups.length)
    const teams = Array.from({ length }, (): Team => ({ groups: [], players: 0 }))
    for (const group of largestFirst(this.groups)) {
      const smallest = teams.reduce((a, b) => (b.players < a.players ? b : a))
      addToTeam(smallest, group)
    }
    return teams.every(({ players }) => players <= this.#queue.teamSize) ? teams : undefined
  }
}

export function largestFirst(groups: readonly Group[]): Group[] {
  return groups.toSorted((a, b) => b.size - a.size)
}

function addToTeam(team: Team, group: Group): void {
  team.groups.push(group)
  team.players += group.size
}

/**
 * Swaps two equally sized groups between the strongest and the weakest team. Chooses the swap that reduces the skill
 * gap the most. Returns false if no swap reduces the gap.
 */
function swapToBalance(teams: readonly Group[][]): boolean {
  const ranked = teams.map((groups) => ({
    groups,
    skill: groups.reduce((sum, { skill, size }) => sum + skill * size, 0),
  }))
  const strongest = ranked.reduce((a, b) => (b.skill > a.skill ? b : a))
  const weakest = ranked.reduce((a, b) => (b.skill < a.skill ? b : a))
  const gap = strongest.skill - weakest.skill
  let best: { stronger: Group; weaker: Group; gap: number } | undefined
  for (const stronger of strongest.groups) {
    for (const weaker of weakest.groups) {
      const newGap = Math.abs(gap - 2 * (stronger.skill - weaker.skill) * stronger.size)
      if (stronger.size === weaker.size && newGap < (best?.gap ?? gap))
        best = { stronger, weaker, gap: newGap }
    }
  }
  if (!best) return false
  strongest.groups[strongest.groups.indexOf(best.stronger)] = best.weaker
  weakest.groups[weakest.groups.indexOf(best.weaker)] = best.stronger
  return true
}
