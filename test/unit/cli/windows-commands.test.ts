import { describe, expect, it } from '@jest/globals'
import { loadConfig } from '#src/backend/config/server-config.ts'
import { secretCommand } from '#src/base/secret-command.ts'
import { nextCommands } from '#src/cli/new/new.ts'
import { settingsCommand } from '#src/cli/settings.ts'
import { programArgs, shellQuote } from '#src/cli/terminal.ts'
import { localServers } from '#src/cli/up/local-servers.ts'
import { formatBanner } from '#src/cli/up/up.ts'

describe('the commands that Gamemesh suggests on Windows', () => {
  it.each([
    ['C:\\games\\chess', 'C:\\games\\chess'],
    ['--seed=7', '--seed=7'],
    ['..\\my game', '"..\\my game"'],
    ['my game\\', '"my game\\\\"'],
    ["Ann's", '"Ann\'s"'],
    ['node-0|*@5s', '"node-0|*@5s"'],
    ['latency,balanced', '"latency,balanced"'],
    ['-routes=10.0.0.1:7101', '"-routes=10.0.0.1:7101"'],
    ['', '""'],
  ])('[CLI-2670] write the argument %s as %s', (text, quoted) => {
    expect(shellQuote(text, 'win32')).toBe(quoted)
  })

  it('[CLI-2670] run the launcher with node', () => {
    expect(programArgs('win32')).toEqual(['node', expect.stringMatching(/bin.gamemesh\.js$/)])
    expect(programArgs('linux')).toEqual([expect.stringMatching(/bin.gamemesh\.js$/)])
  })

  it('[CLI-2670] start a new game with one command per line, even on another drive', () => {
    expect(nextCommands('../my game', 'win32')).toEqual(['cd "..\\my game"', 'npm install', 'npm run dev'])
    expect(nextCommands('D:\\game', 'win32')[0]).toBe('pushd D:\\game')
    expect(nextCommands('../my game', 'linux')).toEqual(["cd '../my game' && npm install", 'npm run dev'])
  })

  it('[CLI-2670] give way to URLs in the banner', () => {
    const demo = formatBanner(localServers({ PLAYER_KEY: 'k'.repeat(32) }, {}), 0, 'win32')
    const program = formatBanner(localServers({}, { program: 'server.ts' }), 0, 'win32')

    expect(demo).toContain('POST /game/start at http://localhost:8080/docs')
    expect(demo).toMatch(/^ {2}node .*gamemesh\.js"? sessions list$/m)
    expect(program).toContain('http://localhost:8080/console\n')
    expect(demo + program).not.toMatch(/curl |touch |\$\(/)
  })

  it('[CLI-2670] name their environment variables instead of assigning them', () => {
    const environment = { STORAGE: 'embedded', DATA_DIR: 'my data', GAMEMESH_COMMAND: 'gamemesh' }
    const command = (platform: NodeJS.Platform) =>
      settingsCommand(environment, loadConfig(environment), 'open', platform)

    expect(command('win32')).toBe(
      '"gamemesh settings --open" with the environment variables STORAGE=embedded DATA_DIR="my data"',
    )
    expect(command('linux')).toBe("STORAGE=embedded DATA_DIR='my data' gamemesh settings --open")
  })

  it('[CLI-2670] generate a secret without openssl', () => {
    expect(secretCommand('hex', 'win32')).toBe(
      `node -p "require('node:crypto').randomBytes(32).toString('hex')"`,
    )
    expect(secretCommand('base64', 'linux')).toBe('openssl rand -base64 32')
  })
})
