// Games in the style of boardgame.io 0.50. They import nothing from it, so that every version can run them.
import type { Action, Ctx } from '#src/boardgame-io/index.ts'

const INVALID_MOVE = 'INVALID_MOVE'

export interface Context<G> {
  readonly G: G
  readonly ctx: Ctx
  readonly playerID: string
  readonly random: { D6(): number; Number(): number; Shuffle<Item>(items: Item[]): Item[] }
  readonly events: Record<'endTurn' | 'endGame' | 'setActivePlayers' | 'setStage', (arg?: unknown) => void>
  readonly log: { setMetadata(metadata: unknown): void }
  readonly purse: { earn(playerID: string, coins: number): void }
  readonly tax: { on(amount: number): number }
}

export interface Auction {
  deck: number[]
  hands: number[][]
  bids: (number | null)[]
  scores: number[]
  roundsLeft: number
}

/** Everyone bids in secret and at once. The players then take one turn each, in the order of their bids. */
export const auction = {
  minPlayers: 2,
  maxPlayers: 4,
  validateSetupData: (setupData?: { rounds: number }) =>
    setupData && !(setupData.rounds >= 1) ? 'Play at least one round.' : undefined,

  setup: ({ ctx, random }: Context<never>, { rounds } = { rounds: 1 }): Auction => ({
    deck: random.Shuffle(Array.from({ length: 20 }, (_, card) => card + 1)),
    hands: ctx.playOrder.map(() => []),
    bids: ctx.playOrder.map(() => null),
    scores: ctx.playOrder.map(() => 0),
    roundsLeft: rounds,
  }),

  playerView: ({ G, playerID }: Context<Auction>) => ({
    ...G,
    deck: G.deck.map(() => 0),
    hands: G.hands.map((hand, seat) => (String(seat) === playerID ? hand : hand.map(() => 0))),
    bids: G.bids.map((amount, seat) => (String(seat) === playerID ? amount : null)),
  }),

  phases: {
    bid: {
      start: true,
      next: 'play',
      onBegin: ({ G }: Context<Auction>) => G.hands.forEach((hand) => hand.push(...G.deck.splice(0, 1))),
      endIf: ({ G }: Context<Auction>) => !G.bids.includes(null),
      turn: {
        activePlayers: { all: 'bid', minMoves: 1, maxMoves: 1 },
        stages: {
          bid: { moves: { bid: { move: bid, redact: true, client: false, ignoreStaleStateID: true } } },
        },
      },
    },

    play: {
      next: 'bid',
      onEnd: ({ G }: Context<Auction>) => ({
        ...G,
        bids: G.bids.map(() => null),
        roundsLeft: G.roundsLeft - 1,
      }),
      moves: {
        roll: ({ G, playerID, random, events }: Context<Auction>) => {
          G.scores = G.scores.map((score, seat) => (String(seat) === playerID ? score + random.D6() : score))
          events.endTurn()
        },
        attack: ({ events }: Context<Auction>) =>
          events.setActivePlayers({ others: 'defend', minMoves: 1, maxMoves: 1, revert: true }),
      },
      turn: {
        onBegin: ({ G, random }: Context<Auction>) => ({ ...G, deck: random.Shuffle(G.deck) }),
        order: {
          playOrder: ({ G }: Context<Auction>) =>
            Object.keys(G.bids).toSorted((a, b) => Number(G.bids[Number(b)]) - Number(G.bids[Number(a)])),
          first: () => 0,
          next: ({ ctx }: Context<Auction>) =>
            ctx.playOrderPos + 1 < ctx.numPlayers ? ctx.playOrderPos + 1 : undefined,
        },
        stages: {
          defend: {
            moves: { discard: ({ G, playerID }: Context<Auction>) => void G.hands[Number(playerID)]?.pop() },
          },
        },
      },
    },
  },

  endIf: ({ G }: Context<Auction>) =>
    G.roundsLeft <= 0 && { winner: String(G.scores.indexOf(Math.max(...G.scores))) },

  ai: {
    enumerate: (_G: Auction, ctx: Ctx, playerID: string): Action[] => {
      if (ctx.phase === 'bid') return [1, 2, 3].map((amount) => ({ move: 'bid', args: [amount] }))
      return ctx.activePlayers?.[playerID] ? [{ move: 'discard' }] : [{ move: 'roll' }, { move: 'attack' }]
    },
  },
}

function bid({ G, playerID }: Context<Auction>, amount: unknown) {
  if (typeof amount !== 'number') return INVALID_MOVE
  G.bids[Number(playerID)] = amount
  return undefined
}

export interface Workshop {
  total: number
  draws: number[]
  /** Adding this number is illegal. Players do not see it, so their clients predict that move. */
  trap?: number
}

type Coins = Record<string, number>

/** Changes its data in place, as boardgame.io's own player plugin does. Each player sees only their own coins. */
const purse = {
  name: 'purse',
  setup: (): Coins => ({}),
  api: ({ data }: { data: Coins }) => ({
    data,
    earn: (playerID: string, coins: number) => void (data[playerID] = (data[playerID] ?? 0) + coins),
  }),
  flush: ({ api }: { api: { data: Coins } }) => api.data,
  action: (data: Coins, { playerID, args }: { playerID: string; args: unknown[] }) => ({
    ...data,
    [playerID]: args[0],
  }),
  playerView: ({ data, playerID }: { data: Coins; playerID: string | null }) =>
    Object.fromEntries(Object.entries(data).filter(([owner]) => owner === playerID)),
}

/** Has neither an action nor a `flush`. */
const tax = { name: 'tax', api: () => ({ on: (amount: number) => amount % 2 }) }

/** A turn has any number of moves, which can be undone. The first to reach 50 wins. */
export const workshop = {
  plugins: [purse, tax],
  setup: (): Workshop => ({ total: 0, draws: [], trap: 13 }),
  playerView: ({ G: { total, draws } }: Context<Workshop>) => ({ total, draws }),
  moves: {
    add,
    draw,
    whisper: { move: add, redact: true },
    shout: { move: add, ignoreStaleStateID: true },
    submit: { move: add, client: false },
    lend: { move: add, undoable: ({ G }: Context<Workshop>) => G.total % 2 === 0 },
    gamble: { move: draw, undoable: false },
    toss: { move: draw, ignoreStaleStateID: true },
    finish: ({ events }: Context<Workshop>) => events.endTurn(),
  },
  endIf: ({ G, ctx }: Context<Workshop>) => G.total >= 50 && { winner: ctx.currentPlayer },
  ai: { enumerate: (): Action[] => [{ move: 'finish' }] },
}

function add(context: Context<Workshop>, amount: unknown) {
  const { G, playerID } = context
  if (typeof amount !== 'number') return INVALID_MOVE

  // The plugin has changed its data by the time that the trap rejects the move.
  context.purse.earn(playerID, amount - context.tax.on(amount))
  if (amount === G.trap) return INVALID_MOVE

  G.total += amount
  context.log.setMetadata('added')
  return undefined
}

function draw({ G, random }: Context<Workshop>) {
  G.draws.push(random.Number())
}

export interface Relay {
  steps: number
}

const step = ({ G }: Context<Relay>) => ({ steps: G.steps + 1 })
const stages = { run: { next: 'rest' }, rest: { moves: { breathe: step } } }

/** The boards drive this game with events. Its second phase goes backward. */
export const relay = {
  setup: (): Relay => ({ steps: 0 }),
  moves: { step },
  turn: { minMoves: 1, maxMoves: 3, stages },
  phases: {
    back: {
      turn: {
        stages,
        order: {
          first: ({ ctx }: Context<Relay>) => ctx.playOrder.length - 1,
          next: ({ ctx }: Context<Relay>) => (ctx.playOrderPos > 0 ? ctx.playOrderPos - 1 : undefined),
        },
      },
    },
  },
}
