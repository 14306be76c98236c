import { type ChildProcess, spawn } from 'node:child_process'
import type { DemoCommand, DemoEvent, DemoState, Kill } from '../../backend/console/state.ts'
import { type SupervisorMessage, NO_DEMO } from '../../backend/startup/supervisor-link.ts'
import type { Environment } from '../../platform/config/env.ts'
import { requestStop, untilEnded } from './child-process.ts'
import type { PlayersState, PlayersCommand } from './demo-players.ts'

interface DemoDeps {
  readonly script: string
  readonly mainUrl: string
  readonly environment: Environment
  /** If `isStopped` is true, kills the region's server and keeps it stopped. If false, lets the server restart. */
  readonly setStopped: (region: string, isStopped: boolean) => void
  /** Sends a message to the main server. */
  readonly send: (message: SupervisorMessage) => void
  readonly printNotice: (line: string) => void
}

/**
 * Runs the demo on the overview page. This class manages the process that simulates players, and tracks which regions
 * were killed.
 */
export class SupervisedDemo {
  readonly #deps: DemoDeps
  #players: ChildProcess | undefined
  #state: DemoState = NO_DEMO
  #kill: Kill | undefined
  #hasReportedRelocation = false
  /** The requested number of players. Cleared once all of them have joined. */
  #expected: number | undefined

  constructor(deps: DemoDeps) {
    this.#deps = deps
  }

  get state(): DemoState {
    return this.#state
  }

  execute(command: DemoCommand): void {
    if (command.do === 'play') {
      this.#expected = command.players
      return void this.#process().send({ play: command.players } satisfies PlayersCommand)
    }
    this.#deps.setStopped(command.region, command.do === 'kill')
  }

  /** Records that a region's server was killed or allowed to restart. */
  recordStopped(region: string, isStopped: boolean): void {
    const { players, down } = this.#state
    const others = down.filter((name) => name !== region)
    if (isStopped) {
      const inRegion = players.filter((player) => player.region === region).map(({ id }) => id)
      this.#kill = { region, atMs: Date.now(), players: inRegion }
      this.#hasReportedRelocation = inRegion.length === 0
      this.#players?.send({ forgetPauses: true } satisfies PlayersCommand)
      this.#event({ kind: 'killed', region })
    }
    this.#update({ down: isStopped ? [...others, region] : others })
  }

  /** Stops the player simulation process gracefully, so that the players end their sessions. */
  async stop(): Promise<void> {
    const players = this.#players
    if (!players) return
    requestStop(players)
    await untilEnded(players)
  }

  /** Kills the player simulation process immediately. */
  kill(): void {
    this.#players?.kill('SIGKILL')
  }

  #process(): ChildProcess {
    if (this.#players) return this.#players
    const { script, mainUrl, environment } = this.#deps
    const child = spawn(process.execPath, [script, 'demo-players', mainUrl], {
      env: { ...environment },
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      detached: true,
      windowsHide: true,
    })
    child.on('message', (state: PlayersState) => this.#report(state))
    // The process failed to start, or exited before it received a message.
    child.on('error', (error) => this.#deps.printNotice(`cannot add demo players: ${error.message}`))
    void untilEnded(child).then(() => {
      this.#players = undefined
      this.#report(NO_DEMO)
    })
    this.#players = child
    return child
  }

  #report(state: PlayersState): void {
    const before = this.#state.players.length
    const now = state.players.length
    // Keep the list of killed regions, even after the player simulation process exits.
    this.#update({ ...state, down: this.#state.down })
    if (before > 0 && now === 0) this.#event({ kind: 'playersLeft', players: before })
    if (now > 0 && now === this.#expected) {
      this.#expected = undefined
      const regions = Map.groupBy(state.players, ({ startRegion }) => startRegion)
      this.#event({
        kind: 'playersJoined',
        players: Object.fromEntries([...regions].map(([region, inRegion]) => [region, inRegion.length])),
      })
    }
    this.#reportRelocation()
  }

  /** Emits an event once every demo player from the killed region has reconnected to another region. */
  #reportRelocation(): void {
    const kill = this.#kill
    if (!kill || this.#hasReportedRelocation) return
    const { players, longestPauseMs } = this.#state
    const affected = players.filter(({ id }) => kill.players.includes(id))
    if (
      affected.length < kill.players.length ||
      affected.some(({ region, isLive }) => region === kill.region || !isLive)
    )
      return
    this.#hasReportedRelocation = true
    const { region } = kill
    this.#event({ kind: 'playersReconnected', region, players: affected.length, longestPauseMs })
    this.#deps.printNotice(
      `${region} is unavailable; its ${affected.length} demo players relocated to other regions, and the longest interruption was ${longestPauseMs} ms`,
    )
  }

  #update(change: Partial<DemoState>): void {
    this.#state = { ...this.#state, ...change, ...(this.#kill && { kill: this.#kill }) }
    this.#deps.send({ demo: this.#state })
  }

  #event(event: DemoEvent): void {
    this.#deps.send({ event })
  }
}
