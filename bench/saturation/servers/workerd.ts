// Bundles the worker, and then replaces this process with workerd, which keeps its process ID and its core.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'rolldown'
import { HOST, PORT, requirePeer } from './environment.ts'

const CONFIG = `using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  sockets = [(name = "http", address = "${HOST}:${PORT}", http = (), service = "main")],
  services = [
    (name = "main", worker = .worker),
    (name = "disk", disk = (path = "data", writable = true)),
  ],
);

const worker :Workerd.Worker = (
  modules = [(name = "worker.js", esModule = embed "worker.js")],
  compatibilityDate = "2025-09-01",
  bindings = [
    (name = "MATCHES", durableObjectNamespace = "CardMatch"),
    (name = "PLAYER_KEY", fromEnvironment = "PLAYER_KEY"),
  ],
  durableObjectNamespaces = [(className = "CardMatch", uniqueKey = "cards", enableSql = true)],
  durableObjectStorage = (localDisk = "disk"),
);
`

await build({ input: join(import.meta.dirname, 'worker.ts'), output: { file: 'worker.js' } })
writeFileSync('config.capnp', CONFIG)
mkdirSync('data')

const program: string = requirePeer('workerd').default
process.execve?.(program, [program, 'serve', 'config.capnp'])
