import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { eventually } from '#support/eventually.ts'

/** What driver.gd reports. */
interface Scene {
  readonly status: string
  readonly detail: string
  readonly board: (number | null)[][] | null
  readonly userId: string
  /** Empty while the socket is offline. */
  readonly server: string
  readonly result: unknown
}

/** A headless Godot. `home` holds its `user://` folder, and therefore its guest. */
export class GodotProcess {
  readonly #child: ChildProcessWithoutNullStreams
  readonly #closed: Promise<unknown>
  #stdout = ''
  #stderr = ''

  constructor(project: string, home: string, args: readonly string[]) {
    const env = { ...process.env, HOME: home, XDG_DATA_HOME: home }
    this.#child = spawn('godot', ['--headless', '--max-fps', '30', '--path', project, ...args], { env })
    this.#closed = once(this.#child, 'close')
    this.#child.stdout.setEncoding('utf8').on('data', (chunk) => (this.#stdout += chunk))
    this.#child.stderr.setEncoding('utf8').on('data', (chunk) => (this.#stderr += chunk))
  }

  get scene(): Scene {
    return this.printed('scene').at(-1) as Scene
  }

  /** Godot keeps running after an error in a script. */
  get scriptErrors(): string[] {
    return this.#stderr.match(/^SCRIPT ERROR.*\n.*/gm) ?? []
  }

  /** Returns the values of the complete lines that have the form `label: JSON`. */
  printed(label: string): unknown[] {
    const values = this.#stdout.match(new RegExp(`(?<=^${label}: ).*\n`, 'gm')) ?? []
    return values.map((value) => JSON.parse(value))
  }

  send(command: string | number): void {
    this.#child.stdin.write(`${command}\n`)
  }

  async until(what: string, check: () => boolean): Promise<void> {
    await eventually(what, check).catch((error) => {
      throw new Error(`${error.message}\n${JSON.stringify(this.scene)}\n${this.#stderr}`)
    })
  }

  shows(status: string): Promise<void> {
    return this.until(`Godot shows "${status}"`, () => this.scene.status === status)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#closed
  }
}
