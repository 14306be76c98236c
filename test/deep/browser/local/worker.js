import { LocalGame } from '@gamemesh/client/local'
import * as rules from './probe-rules.js'
import { onTask, PROBES } from './probes.ts'

const items = new Map()
const storage = { getItem: (key) => items.get(key), setItem: (key, value) => items.set(key, value) }
const openGame = () => new LocalGame(rules, { players: ['ann'], storageKey: 'solo', storage, onTask })

async function playAndResume(probe) {
  items.clear()
  const game = openGame()
  await PROBES[probe]({ ann: game.seat('ann') })
  game.stop()
  return openGame().seat('ann').state.seen.type
}

async function main() {
  postMessage([await playAndResume('a timer'), await playAndResume('a task')])
}

main().catch(reportError)
