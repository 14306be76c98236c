// A load generator: a process of its own that carries out the orders of its parent, one after another.
import { createSigner } from 'fast-jwt'
import { Load, type LoadOrder, type LoadResult, type NextSubject, type RunningSession } from './load.ts'

export interface GeneratorOrder extends LoadOrder {
  /** What finds, lists and so on ask about, in turn. Starts draw new users, exits end what was started. */
  readonly subjects?: readonly string[]
  /** New users come in no order that their ids would show, so that no two of them are neighbours in a sorted table. */
  readonly scattered?: boolean
  /** Every second start is by a player whose earlier session was ended by this generator. */
  readonly returning?: boolean
  /** Signs the tokens of players. */
  readonly playerKey?: string
}

export interface GeneratorAnswer {
  readonly result: LoadResult
  /** Of the generator itself. */
  readonly cpuMicros: number
}

/** Users differ between generators and between runs. */
const generator = `${process.pid}-${Date.now().toString(36)}`
let users = 0
const running: RunningSession[] = []
/** Players whose sessions have ended. They return in this order. */
const ended: string[] = []
let returned = 0

/** Odd, so that multiplying by it modulo 2^32 gives each number another one; Knuth's for hashing. */
const SCATTER = 2_654_435_761

function subjectsOf(order: GeneratorOrder): NextSubject {
  const { kind, subjects = [], scattered = false, returning = false, playerKey = '' } = order
  if (kind === 'start' && scattered)
    return () => `${(Math.imul(users++, SCATTER) >>> 0).toString(36)}-${generator}`
  if (kind === 'start' && returning) return newAndReturningPlayers()
  if (kind === 'start') return () => `bench-${generator}-${users++}`
  if (kind === 'exit') return endedSession
  if (kind === 'player-start') return freshPlayers(playerKey)
  let turn = 0
  return () => subjects[turn++ % subjects.length]
}

function newAndReturningPlayers(): NextSubject {
  let turn = 0
  return () => (turn++ % 2 === 0 ? `bench-${generator}-${users++}` : ended[returned++])
}

function endedSession(): string | undefined {
  const session = running.pop()
  if (session) ended.push(session.userId)
  return session?.sessionId
}

const SIGNED_AHEAD = 150_000
/** The next player is the last. Those that one load leaves are for the next. */
let signed: string[] = []

/** New players with tokens that no server has seen. They are signed before the load begins, because signing takes time. */
function freshPlayers(playerKey: string): NextSubject {
  const sign = createSigner({ key: playerKey, algorithm: 'HS256', expiresIn: 3_600_000 })
  const draw = () => {
    const userId = `bench-${generator}-${users++}`
    return `${userId} ${sign({ sub: userId })}`
  }
  // They start in ascending order, like the players without a token.
  signed = [...Array.from({ length: SIGNED_AHEAD - signed.length }, draw).toReversed(), ...signed]
  return () => signed.pop() ?? draw()
}

async function carryOut(order: GeneratorOrder): Promise<GeneratorAnswer> {
  const load = new Load(order, subjectsOf(order), (session) => void running.push(session))
  const before = process.cpuUsage()
  const result = await load.run()
  const { user, system } = process.cpuUsage(before)
  return { result, cpuMicros: user + system }
}

process.on('message', (order: GeneratorOrder) => {
  void carryOut(order).then((answer) => process.send?.(answer))
})
process.on('disconnect', () => process.exit())
