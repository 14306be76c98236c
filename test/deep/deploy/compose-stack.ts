import { execFile } from 'node:child_process'
import { createHash } from 'node:crypto'
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { findCompose } from '#support/compose-command.ts'
import { eventually } from '#support/eventually.ts'
import { freePorts } from '#support/ports.ts'
import { PLAYER_KEY } from '#support/server-environment.ts'
import { readProjectFile, ROOT } from '#support/project-files.ts'

/** Long enough to pull the images and build ours. */
const COMMAND_TIMEOUT_MS = 480_000
const MAX_OUTPUT_BYTES = 64 * 1024 * 1024
/** All other variables are withheld from Compose, because they could point it at the developer's own stack. */
const INHERITED = /^(PATH|HOME|XDG_\w+|DOCKER_\w+|SSH_AUTH_SOCK|COMPOSE_API_VERSION|(HTTPS?|NO)_PROXY)$/i
/** The same for every run in this checkout, so that a run removes what an interrupted one left behind. */
const PROJECT = `gamemesh-test-${createHash('sha256').update(ROOT).digest('hex').slice(0, 8)}`
export const IMAGE = `${PROJECT}:local`

/** The lines of `.env` that make the stack public. Caddy signs the certificate for a `.localhost` name itself. */
export const PUBLIC = {
  COMPOSE_FILE: 'docker-compose.yml:docker-compose.public.yml',
  DOMAIN: 'game.localhost',
  PLAYER_KEY,
}

const SERVERS = ['main', 'eu', 'us'] as const
type Server = (typeof SERVERS)[number]

/** The fields of `docker inspect` that the tests use. */
interface Container {
  readonly Id: string
  readonly RestartCount: number
  readonly State: { readonly Status: string; readonly ExitCode: number; readonly Health?: { Status: string } }
  readonly Config: { readonly Labels: Readonly<Record<string, string>> }
  readonly NetworkSettings: { readonly Networks: Readonly<Record<string, { readonly IPAddress: string }>> }
  readonly HostConfig: {
    readonly Memory: number
    readonly LogConfig: { readonly Config: Readonly<Record<string, string>> }
  }
}

/**
 * A copy of the project's Compose stack that can run next to the developer's own.
 * It has its own folder, `.env`, project name, volumes, image tag, container name and ports.
 */
export class ComposeStack {
  readonly #command: string
  readonly #folder = mkdtempSync(join(tmpdir(), 'gamemesh-compose-'))
  readonly #firstPort: number
  readonly httpsPort: number

  private constructor(command: string, firstPort: number) {
    this.#command = command
    this.#firstPort = firstPort
    this.httpsPort = firstPort + SERVERS.length
  }

  static async create(): Promise<ComposeStack> {
    const search = await findCompose()
    if (!search.ok)
      throw new Error(`Cannot run Compose: ${search.failures.map(({ reason }) => reason).join('; ')}`)
    const stack = new ComposeStack(search.command, await freePorts(SERVERS.length + 1))
    stack.#copyProject()
    await stack.#removeContainers()
    return stack
  }

  url(server: Server): string {
    return `http://localhost:${this.#firstPort + SERVERS.indexOf(server)}`
  }

  /** Replaces `.env`. Without variables, there is no such file. */
  writeEnv(variables?: Readonly<Record<string, string>>): void {
    const path = join(this.#folder, '.env')
    if (!variables) return rmSync(path, { force: true })
    const lines = Object.entries(variables).map(([name, value]) => `${name}=${value}\n`)
    writeFileSync(path, lines.join(''))
  }

  /** Runs a command line as the documentation or a server prints it, and returns its standard output. */
  async run(commandLine: string): Promise<string> {
    const inherited = Object.entries(process.env).filter(([name]) => INHERITED.test(name))
    const script = commandLine.replace('docker-compose', this.#command)
    const running = promisify(execFile)('sh', ['-c', script], {
      cwd: this.#folder,
      env: { ...Object.fromEntries(inherited), COMPOSE_PROJECT_NAME: PROJECT },
      timeout: COMMAND_TIMEOUT_MS,
      maxBuffer: MAX_OUTPUT_BYTES,
    })
    running.child.stdin?.end()
    return (await running).stdout.trim()
  }

  /** Runs a plain `up -d` with this `.env`, and waits until the servers are healthy and main lists both regions. */
  async up(variables?: Readonly<Record<string, string>>): Promise<void> {
    this.writeEnv(variables)
    await this.run('docker-compose up -d')
    await eventually('the stack is healthy', async () => {
      if ((await this.regions()).length < 2) return undefined
      const containers = await this.containers()
      return SERVERS.every((name) => containers[name]?.State.Health?.Status === 'healthy') || undefined
    })
  }

  /** The regions that main advertises to players. */
  async regions(): Promise<{ region: string; url?: string }[]> {
    const response = await fetch(`${this.url('main')}/game/regions`)
    const { regions } = (await response.json()) as { regions: { region: string; url?: string }[] }
    return regions.toSorted((a, b) => a.region.localeCompare(b.region))
  }

  /** The stack's containers, including stopped ones, by service name. */
  async containers(): Promise<Partial<Record<string, Container>>> {
    const ids = await this.run(`docker ps --all --quiet --filter label=com.docker.compose.project=${PROJECT}`)
    if (ids === '') return {}
    const containers: Container[] = JSON.parse(await this.run(`docker inspect ${ids.replaceAll('\n', ' ')}`))
    return Object.fromEntries(containers.map((one) => [one.Config.Labels['com.docker.compose.service'], one]))
  }

  async remove(): Promise<void> {
    await this.#removeContainers()
    await this.run(`docker image rm --force --no-prune ${IMAGE}`)
    rmSync(this.#folder, { recursive: true })
  }

  async #removeContainers(): Promise<void> {
    this.writeEnv(PUBLIC)
    await this.run('docker-compose down --volumes --timeout 0')
    this.writeEnv()
  }

  #copyProject(): void {
    const context = [...readProjectFile('.dockerignore').matchAll(/^!(.+)$/gm)].map(([, file = '']) => file)
    for (const file of ['Dockerfile', '.dockerignore', 'deploy/compose', ...context])
      cpSync(join(ROOT, file), join(this.#folder, file), { recursive: true })
    for (const file of ['docker-compose.yml', 'docker-compose.public.yml', 'deploy/Caddyfile'])
      writeFileSync(join(this.#folder, file), this.#isolate(readProjectFile(file)))
  }

  /** Edits the text, because an override file can add published ports but cannot remove them in Compose 1.29. */
  #isolate(text: string): string {
    return text
      .replaceAll('gamemesh:local', IMAGE)
      .replaceAll('game-cassandra', `${PROJECT}-cassandra`)
      .replaceAll(/"127\.0\.0\.1:[\d-]+:(?=\d)/g, '"127.0.0.1::')
      .replaceAll('"443:443"', `"127.0.0.1:${this.httpsPort}:443"`)
      .replaceAll(/"\d+:(?=\d)/g, '"127.0.0.1::')
      .replaceAll(/\b808([012])\b/g, (_, offset: string) => String(this.#firstPort + Number(offset)))
  }
}
