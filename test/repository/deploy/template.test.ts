import { describe, expect, it } from '@jest/globals'
import { Ajv2020 } from 'ajv/dist/2020.js'
import type { Router } from 'express'
import { parse } from 'yaml'
import { settingsCommand } from '#src/cli/settings.ts'
import { fixture } from '#support/backend/api-fixture.ts'
import { documentedCommands } from '#support/guide-commands.ts'
import { readProjectFile } from '#support/project-files.ts'
import { longestStopMs, parseConfig, unknownVariables } from '#support/server-environment.ts'

/** The file as Compose resolves it if `.env` sets only DOMAIN. */
const compose = parse(
  readProjectFile('template/compose.yaml')
    .replaceAll(/\$\{DOMAIN:\?[^}]*\}/g, 'game.example')
    .replaceAll(/\$\{\w+:-([^}]*)\}/g, '$1'),
  { merge: true },
)
const { game, cassandra } = compose.services

function listPaths({ stack }: Pick<Router, 'stack'>): string[] {
  return stack.flatMap(
    ({ route, handle }) => route?.path ?? ('stack' in handle ? listPaths(handle as Router) : []),
  )
}

it('[GAME-620] pnpm skips the same install scripts as npm, instead of failing on them', () => {
  const { allowScripts } = JSON.parse(readProjectFile('template/package.json'))

  expect(parse(readProjectFile('template/pnpm-workspace.yaml')).allowBuilds).toEqual(allowScripts)
})

describe("a generated project's deployment", () => {
  it('conforms to the Compose Specification', () => {
    const ajv = new Ajv2020({ strict: false, validateFormats: false })
    ajv.validate(
      JSON.parse(readProjectFile('test/repository/deploy/schemas/compose-spec.schema.json')),
      compose,
    )

    expect(ajv.errors).toBeNull()
  })

  it('configures the server for the domain, and gives it time to shut down', () => {
    expect(unknownVariables(game.environment)).toEqual(['GAMEMESH_COMMAND'])
    expect(parseConfig(game.environment).allowedHosts).toEqual(['game.example'])
    expect(Number.parseInt(game.stop_grace_period) * 1000).toBeGreaterThan(longestStopMs(game.environment))
  })

  it("[OPS-3201] passes the settings of a suggested `settings --apply` to the command's container", () => {
    const suggested = settingsCommand(game.environment, parseConfig(game.environment), 'apply', 'linux')
    const names = (pattern: RegExp) => Array.from(suggested.matchAll(pattern), ([, name]) => name)

    expect(names(/(\w+)=/g)).toEqual(['STORAGE', ...names(/ -e (\w+)/g)])
  })

  it('[OPS-3202] has no network in a rehearsed restore', () => {
    const commands = documentedCommands('docs/operate/one-server.md', 'rehearsal')
    const [, override = '', file] = /echo '(.*)' > (\S+)/.exec(commands) ?? []
    const started = Object.keys(compose.services).filter((name) => !compose.services[name].profiles)

    expect(commands).toContain(`COMPOSE_FILE=compose.yaml:${file} >> .env`)
    for (const name of started) expect(parse(override).services[name]).toEqual({ network_mode: 'none' })
  })

  it('[CAS-43] waits an hour for Cassandra', () => {
    expect(game.environment['STORAGE_WAIT_SECONDS']).toBe('3600')
  })

  it("[OPS-601] publishes the server's own ports only on localhost", () => {
    expect(game.ports).toEqual(['127.0.0.1:8080:8080', '127.0.0.1:7946:7946'])
  })

  it('[OPS-601] runs Cassandra only on request, on localhost and with authentication', () => {
    expect(cassandra.profiles).toEqual(['cassandra'])
    expect(cassandra.ports).toEqual(['127.0.0.1:7000:7000', '127.0.0.1:9042:9042'])
    expect(cassandra.environment['JVM_EXTRA_OPTS']).toContain('=PasswordAuthenticator')
  })

  it('gives Cassandra the same settings with and without Docker', () => {
    const [, block = ''] = /```yaml\n([^]*?)```/.exec(readProjectFile('docs/operate/three-regions.md')) ?? []
    const flags = cassandra.environment['JVM_EXTRA_OPTS'].replaceAll('.class_name', '').split(' ')
    const expected = Object.entries<string>(parse(block))
      .filter(([name]) => !/_(address|snitch)$/.test(name))
      .map(([name, value]) => `-Dcassandra.settings.${name}=${value}`)

    expect(flags).toEqual(expect.arrayContaining(expected))
  })

  it('[OPS-601] limits the kernel memory of a stalled download', () => {
    const [, , maxBytes] = game.sysctls['net.ipv4.tcp_wmem'].split(' ')

    expect(Number(maxBytes)).toBeLessThanOrEqual(256 * 1024)
  })

  it('[OPS-601] exposes only the page, the health check and the routes for players through Caddy', () => {
    const patterns = /@private path (.*)/.exec(readProjectFile('template/Caddyfile'))?.[1]?.split(' ') ?? []
    const isPrivate = (path: string) =>
      patterns.some((pattern) => new RegExp(`^${pattern.replace('*', '.*')}$`).test(path))
    const exposed = listPaths(fixture('main').app.router).filter((path) => !isPrivate(path))

    expect(exposed).toContain('/game/start')
    expect(exposed.filter((path) => !path.startsWith('/game/')).toSorted()).toEqual(['/', '/health'])
  })

  it('[OPS-601] keeps secrets and player data out of the image', () => {
    const ignored = readProjectFile('template/.dockerignore').split('\n')

    expect(ignored).toEqual(expect.arrayContaining(['.env*', 'data', 'backups']))
  })

  it("[CON-4] has the service that the console's login page names", () => {
    const [, service = ''] =
      /docker compose exec (\w+)/.exec(readProjectFile('web/console/token-form.tsx')) ?? []

    expect(compose.services[service]).toBe(game)
  })

  it("runs on the same version of Node as Gamemesh's own image", () => {
    const images = (path: string) => new Set(readProjectFile(path).match(/node:\d+-slim/g))

    expect(images('template/Dockerfile')).toEqual(images('Dockerfile'))
  })
})
