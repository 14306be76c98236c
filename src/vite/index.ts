// The public API of `gamemesh/vite`. See docs/build/dev-server.md. This folder imports only types from Vite.
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import type { ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { styleText } from 'node:util'
import type { Plugin, ResolvedConfig, ViteDevServer } from 'vite'
import { writeEnvFile } from '../cli/new/write-project.ts'
import { ENV_FILE } from '../platform/config/env.ts'
import { isLoopback } from '../platform/config/parsers.ts'
import { denyExportFiles, denyExportModules } from './deny-exports.ts'
import { DevServer } from './dev-server.ts'
import { hideDisconnects, proxyTo } from './proxy.ts'
import { seatsPage } from './seats-page.ts'

/** The embedded store is in the project's folder, and contains the cluster secret. */
const STORE_FILES = '**/*.mdb*'
/** An export contains the secret too. Once it is compressed, only its name identifies it. */
const EXPORT_FILES = '*.{export,export.*}'
/** Setting `server.fs.deny` replaces these defaults. */
const DENIED_BY_VITE = [
  '.env',
  '.env.*',
  '*.{crt,pem,key,p12,pfx,cer,der}',
  '.npmrc',
  '.yarnrc.yml',
  '**/.git/**',
]

/**
 * Runs the project's `server.ts` behind Vite's development server, and reloads the rules when they change.
 *
 * @example
 * ```ts
 * import { gamemesh } from 'gamemesh/vite'
 *
 * export default defineConfig({ plugins: [gamemesh()] })
 * ```
 */
export function gamemesh(): Plugin {
  let server: DevServer | undefined
  let folders: string[] = []

  return {
    name: 'gamemesh',
    apply: (_config, { command, isPreview }) => command === 'serve' && !isPreview,

    config: () => ({
      // Vite would clear the errors of the rules whenever it reloads a page.
      clearScreen: false,
      server: {
        proxy: proxyTo(
          () => server,
          () => folders,
        ),
        fs: { deny: [...DENIED_BY_VITE, STORE_FILES, EXPORT_FILES] },
        watch: { ignored: [STORE_FILES] },
      },
    }),

    configResolved: createMissingEnvFile,

    configureServer(vite) {
      const { httpServer, middlewares, config } = vite
      folders = [config.root, config.publicDir].filter(Boolean)

      // When Vite restarts, it calls this hook before it has closed the previous server.
      httpServer?.once('listening', () => {
        server = new DevServer(vite, serverHost(httpServer.address() as AddressInfo))
      })

      middlewares.use(denyExportFiles(config.logger))
      middlewares.use((req, res, next) => {
        const [path, query] = (req.url ?? '').split('?')
        if (path === '/seats' && server) sendSeatsPage(server, new URLSearchParams(query), res).catch(next)
        else next()
      })

      hideDisconnects(config.logger)
      addPrintedUrls(vite)
    },

    load: { order: 'pre', handler: denyExportModules },

    closeBundle: () => server?.close(),
  }
}

/** Git ignores `.env`, so a teammate's clone has none. */
function createMissingEnvFile({ root, logger }: ResolvedConfig): void {
  const path = join(root, ENV_FILE)
  if (existsSync(path) || !existsSync(`${path}.example`)) return
  if (!readFileSync(`${path}.example`, 'utf8').includes('PLAYER_KEY')) return
  // Status 1 means that this is a repository, and that Git could commit the key.
  if (spawnSync('git', ['check-ignore', ENV_FILE], { cwd: root }).status === 1) return

  writeEnvFile(path)
  logger.info(`[gamemesh] created ${ENV_FILE} from ${ENV_FILE}.example`)
}

async function sendSeatsPage(server: DevServer, query: URLSearchParams, res: ServerResponse): Promise<void> {
  await server.settled()
  res.setHeader('content-type', 'text/html').end(seatsPage(server.queues, query))
}

/** Without PLAYER_KEY, a server on loopback treats every caller as an operator, so it must know if Vite exposes it. */
function serverHost({ address }: AddressInfo): string {
  return isLoopback(address) ? '127.0.0.1' : '0.0.0.0'
}

function addPrintedUrls(vite: ViteDevServer): void {
  const printViteUrls = vite.printUrls.bind(vite)

  vite.printUrls = () => {
    printViteUrls()

    const base = vite.resolvedUrls?.local[0] ?? vite.resolvedUrls?.network[0]
    for (const [label, path] of Object.entries({ 'Seats:  ': '/seats', 'Console:': '/console' })) {
      const url = styleText('cyan', new URL(path, base).href)
      vite.config.logger.info(`  ${styleText('green', '➜')}  ${styleText('bold', label)} ${url}`)
    }
  }
}
