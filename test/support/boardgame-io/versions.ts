// Loads the oldest and the newest supported version of boardgame.io, and describes as much of them as the tests use.
import { mkdtempSync, symlinkSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { afterEach, beforeEach, jest } from '@jest/globals'
import type { BoardgameEngine, Bot, GameDefinition, Position } from '#src/boardgame-io/index.ts'
import { TEST_FOLDER } from '../cassandra/own.ts'
import { installBoardgameIO } from './install.ts'
import { forNewest, forOldest } from './signatures.ts'

export interface GameLogEntry {
  readonly action: {
    readonly type: string
    readonly payload: { readonly type: string; readonly args: unknown }
  }
  readonly automatic?: boolean
  readonly metadata?: unknown
}

export interface Sync {
  readonly type: 'sync'
  readonly args: readonly [matchID: string, { state: Position; log: readonly GameLogEntry[] }]
}

interface Internals extends BoardgameEngine {
  InitializeGame(options: { game: object; numPlayers: number; setupData: unknown }): Position
  getFilterPlayerView(game: object): (playerID: string | null, sync: Sync) => Sync
}

export interface Master {
  readonly game: object
  onUpdate(action: object, stateID: number, matchID: string, playerID: string): Promise<unknown>
}

type Dispatchers<Name extends string> = Record<Name, (...args: unknown[]) => void>

export interface Client<G, MoveName extends string> {
  readonly moves: Dispatchers<MoveName>
  readonly events: Dispatchers<'endTurn' | 'endGame'>
  readonly plugins: Dispatchers<'purse'>
  readonly log: readonly GameLogEntry[]
  readonly matchData: readonly object[]
  readonly chatMessages: readonly { id: string; sender: string; payload: unknown }[]
  start(): void
  stop(): void
  undo(): void
  redo(): void
  sendChatMessage(payload: unknown): void
  updatePlayerID(playerID: string): void
  updateMatchID(matchID: string): void
  subscribe(listener: () => void): void
  getInitialState(): Position<G>
  getState(): Position<G> & { readonly isActive: boolean; readonly isConnected: boolean }
}

export interface Version {
  readonly name: string
  readonly packageName: string
  readonly engine: Internals
  readonly Master: new (game: object, storage: object, transport: object) => Master
  readonly Client: <G, MoveName extends string>(options: object) => Client<G, MoveName>
  readonly ai: Readonly<Record<'MCTSBot' | 'RandomBot', new (options: object) => Bot>>
  /** Returns a copy of the game for this version. */
  readonly adapt: <G>(game: GameDefinition<G>) => GameDefinition<G>
}

/** A temporary folder whose `node_modules` has both versions. */
export const TOOL_FOLDER = createToolFolder()

export const OLDEST = load('boardgame.io-oldest', forOldest)
export const NEWEST = load('boardgame.io', forNewest)
export const VERSIONS = [OLDEST, NEWEST]

/** boardgame.io prints every illegal action. Returns a function that returns what the current test has printed. */
export function silenceConsole(): () => string {
  let lines: unknown[] = []
  beforeEach(() => {
    lines = []
    for (const method of ['log', 'error'] as const)
      jest.spyOn(console, method).mockImplementation((line) => void lines.push(line))
  })
  afterEach(() => void jest.restoreAllMocks())
  return () => lines.join('\n')
}

/** Writes a rules module in which `game` has this source and can use `games.ts`. Returns the module's path. */
export function writeRules({ packageName, adapt }: Version, game: string, options: string): string {
  const path = join(mkdtempSync(join(TOOL_FOLDER, 'game-')), 'rules.js')
  const local = (file: string) => JSON.stringify(join(import.meta.dirname, file))
  writeFileSync(
    path,
    `import * as engine from '${packageName}/internal'
    import { fromBoardgameIO } from ${local('../../../src/boardgame-io/index.ts')}
    import { auction, workshop } from ${local('games.ts')}
    import { ${adapt.name} as adapt } from ${local('signatures.ts')}

    export const { reduce, view, spectate, moves, secrets } = fromBoardgameIO(engine, adapt(${game}), ${options})`,
  )
  return path
}

/** Links to the cached packages, so that the files that tests write stay out of the cache. */
function createToolFolder(): string {
  const folder = mkdtempSync(join(String(process.env[TEST_FOLDER]), 'boardgame-io-'))
  symlinkSync(installBoardgameIO(), join(folder, 'node_modules'), 'junction')
  return folder
}

function load(packageName: string, adapt: Version['adapt']): Version {
  const require = createRequire(join(TOOL_FOLDER, 'package.json'))

  return {
    name: require(`${packageName}/package.json`).version,
    packageName,
    engine: require(`${packageName}/internal`),
    Master: require(`${packageName}/master`).Master,
    Client: require(`${packageName}/client`).Client,
    ai: require(`${packageName}/ai`),
    adapt,
  }
}
