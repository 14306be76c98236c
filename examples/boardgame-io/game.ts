// An ordinary boardgame.io game. In each round, a gem is turned up, and both players secretly bid one card for it.
import type { Game, Move } from 'boardgame.io'
import { INVALID_MOVE } from 'boardgame.io/core'

/** The points add up to an odd number, so there are no draws. */
export const POINTS = { amber: 1, amethyst: 2, emerald: 3, sapphire: 4, ruby: 5, diamond: 6 }
export const GEMS = Object.keys(POINTS) as Gem[]
/** Eight cards stay in the box, so a player cannot work out the other hand. */
export const CARDS = Array.from({ length: 20 }, (_, index) => index + 1)

export type Gem = keyof typeof POINTS

export interface Round {
  gem: Gem
  bids: Record<string, number>
  winner: string
}

export interface State {
  /** The gems that are still face down. */
  deck: Gem[]
  /** The gem that is for sale, or `null` after the last round. */
  gem: Gem | null
  players: Record<string, { hand: number[]; bid: number | null }>
  rounds: Round[]
}

export function scoreOf({ rounds }: State, playerID: string): number {
  return rounds.reduce((score, { gem, winner }) => score + (winner === playerID ? POINTS[gem] : 0), 0)
}

const bid: Move<State> = {
  move({ G, playerID }, card: number, gem: Gem) {
    const player = G.players[playerID]
    // A bid names its gem, so that one that arrives late does not count for the next round.
    if (gem !== G.gem || !player.hand.includes(card)) return INVALID_MOVE

    player.hand = player.hand.filter((held) => held !== card)
    player.bid = card
  },
  // Both players bid at once, so a bid must not fail because the other one came first.
  ignoreStaleStateID: true,
  redact: true,
}

function sellGem(G: State): void {
  const bids = { 0: G.players[0].bid as number, 1: G.players[1].bid as number }
  G.rounds.push({ gem: G.gem as Gem, bids, winner: bids[0] > bids[1] ? '0' : '1' })
  G.gem = G.deck.pop() ?? null
  for (const player of Object.values(G.players)) player.bid = null
}

export const game: Game<State> = {
  name: 'gem-auction',
  minPlayers: 2,
  maxPlayers: 2,

  setup({ random }) {
    const [gem, ...deck] = random.Shuffle(GEMS)
    const cards = random.Shuffle(CARDS)
    const deal = () => ({ hand: cards.splice(0, GEMS.length).sort((a, b) => a - b), bid: null })
    return { deck, gem, players: { 0: deal(), 1: deal() }, rounds: [] }
  },

  turn: {
    activePlayers: { all: 'bidding', minMoves: 1, maxMoves: 1 },
    stages: { bidding: { moves: { bid } } },
    endIf: ({ G }) => Object.values(G.players).every((player) => player.bid !== null),
    onEnd: ({ G }) => sellGem(G),
  },

  endIf: ({ G }) => G.gem === null && { winner: scoreOf(G, '0') > scoreOf(G, '1') ? '0' : '1' },

  playerView: ({ G, playerID }) => ({
    ...G,
    deck: [],
    players: playerID ? { [playerID]: G.players[playerID] } : {},
  }),

  ai: {
    enumerate: (G, _ctx, playerID) =>
      G.players[playerID].hand.map((card) => ({ move: 'bid', args: [card, G.gem] })),
  },
}
