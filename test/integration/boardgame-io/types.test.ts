import { spawnSync } from 'node:child_process'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from '@jest/globals'
import { TOOL_FOLDER, VERSIONS } from '#support/boardgame-io/versions.ts'
import { ROOT } from '#support/project-files.ts'

const COMPILER = join(ROOT, 'node_modules/typescript/bin/tsc')

const COMPILER_OPTIONS = {
  strict: true,
  noEmit: true,
  target: 'esnext',
  module: 'preserve',
  types: [],
  skipLibCheck: true,
  allowImportingTsExtensions: true,
  paths: {
    'gamemesh/boardgame-io': [join(ROOT, 'src/boardgame-io/index.ts')],
    'gamemesh/on-task': [join(ROOT, 'src/backend/matches/tasks/on-task.ts')],
    '@gamemesh/client': [join(ROOT, 'src/client/index.ts')],
    '@gamemesh/client/boardgame-io': [join(ROOT, 'src/client/boardgame-io/index.ts')],
    react: [join(ROOT, 'node_modules/@types/react/index.d.ts')],
  },
}

/** Each expected error shows that a type has not become `any`. */
const program = (boardgame: string) => `
  import type { GameSession, Match, SpectatedMatch } from '@gamemesh/client'
  import { gamemeshTransport } from '@gamemesh/client/boardgame-io'
  import type { Game } from '${boardgame}'
  import { MCTSBot } from '${boardgame}/ai'
  import { Client } from '${boardgame}/client'
  import * as engine from '${boardgame}/internal'
  import { Client as ReactClient } from '${boardgame}/react'
  import { botTask, fromBoardgameIO } from 'gamemesh/boardgame-io'
  import type { OnTask } from 'gamemesh/on-task'
  import { createElement } from 'react'

  declare const game: Game<{ cells: number[] }>
  const { reduce, view, spectate } = fromBoardgameIO(engine, game, {
    onTimeout: ({ G }) => ({ move: 'click', args: [G.cells.indexOf(0)] }),
    // @ts-expect-error
    endIf: ({ G }) => G.score,
  })
  // @ts-expect-error
  fromBoardgameIO({ ...engine, InitializeGame: undefined }, game)
  const inline = fromBoardgameIO(engine, { setup: () => ({ score: 0 }), moves: {} })
  const score: number = inline.view(null!, 'ann').G.score

  const rules = { reduce, view, spectate }
  declare const session: GameSession<typeof rules>
  declare const match: Match<typeof rules>
  declare const spectated: SpectatedMatch<typeof rules>
  const cells: number[] | undefined = match.state?.G.cells
  const winner: string | null | undefined = match.ended?.result?.winner
  // @ts-expect-error
  match.state?.G.score

  const playerID = match.state?.playerID
  Client({ game, playerID, multiplayer: gamemeshTransport(match, { session }) })
  Client({ game, multiplayer: gamemeshTransport(spectated) })
  Client({ game, multiplayer: gamemeshTransport(() => match) })
  // @ts-expect-error
  Client({ game, multiplayer: gamemeshTransport(session) })
  // @ts-expect-error
  Client({ game, multiplayer: match })
  createElement(ReactClient({ game, multiplayer: gamemeshTransport(match, { session }) }), { playerID })

  const onTask: OnTask<typeof rules> = botTask(() => new MCTSBot({ game, enumerate: game.ai!.enumerate }))
`

it("[BGIO-2523] both entry points fit boardgame.io's own types, and infer the type of G", () => {
  const folder = mkdtempSync(join(TOOL_FOLDER, 'types-'))
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions: COMPILER_OPTIONS }))
  for (const { name, packageName } of VERSIONS)
    writeFileSync(join(folder, `${name}.ts`), program(packageName))

  const { status, stdout } = spawnSync(process.execPath, [COMPILER], { cwd: folder, encoding: 'utf8' })
  expect({ status, stdout }).toEqual({ status: 0, stdout: '' })
})
