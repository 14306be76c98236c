export interface MeshMessages {
  readonly allHealthy: (servers: number) => string
  readonly someHealthy: (healthy: number, servers: number) => string
  readonly disagreement: (server: string, other: string) => string
  readonly noResponse: (servers: string) => string
  readonly loading: string
  readonly hint: string
  readonly server: string
  readonly version: string
  readonly mixedVersions: (versions: string) => string
  readonly blocked: string
  readonly cannotReach: (from: string, to: string) => string
  readonly blockedHint: string
  readonly status: Readonly<Record<'alive' | 'suspect' | 'dead' | 'left' | 'unknown', string>>
  readonly responseTime: string
  readonly timedOut: string
}

export const MESH_EN: MeshMessages = {
  allHealthy: (servers) =>
    servers === 1 ? 'This is the only server in the mesh.' : `All ${servers} servers are healthy.`,
  someHealthy: (healthy, servers) =>
    `${healthy} of ${servers} servers ${healthy === 1 ? 'is' : 'are'} healthy.`,
  disagreement: (server, other) => `${server} cannot reach ${other}.`,
  noResponse: (servers) => `No response from ${servers}.`,
  loading: 'Querying the servers…',
  hint: "Each row is one server's view of the other servers.",
  server: 'Server',
  version: 'Version',
  mixedVersions: (versions) => `The servers run different versions of Gamemesh: ${versions}.`,
  blocked: 'The mesh is blocked, so players on different servers may not be matched.',
  cannotReach: (from, to) => `${from} cannot reach ${to}.`,
  blockedHint:
    'Set MESH_ADDRESS on each server to an address that the others can reach, and open its TCP port.',
  status: { alive: 'healthy', suspect: 'suspect', dead: 'unavailable', left: 'shut down', unknown: '-' },
  responseTime: 'Response time',
  timedOut: 'no response',
}

export const MESH_RU: MeshMessages = {
  allHealthy: (servers) =>
    servers === 1 ? 'В сети только этот сервер.' : `Все серверы исправны (${servers} из ${servers}).`,
  someHealthy: (healthy, servers) => `Исправных серверов: ${healthy} из ${servers}.`,
  disagreement: (server, other) => `У ${server} нет связи с ${other}.`,
  noResponse: (servers) => `Нет ответа от ${servers}.`,
  loading: 'Идёт опрос серверов…',
  hint: 'Каждая строка показывает состояние остальных серверов по данным одного сервера.',
  server: 'Сервер',
  version: 'Версия',
  mixedVersions: (versions) => `На серверах разные версии Gamemesh: ${versions}.`,
  blocked: 'Mesh-сеть заблокирована: игроки с разных серверов могут не найти друг друга.',
  cannotReach: (from, to) => `У ${from} нет связи с ${to}.`,
  blockedHint:
    'На каждом сервере укажите в MESH_ADDRESS адрес, доступный остальным, и откройте его TCP-порт.',
  status: { alive: 'исправен', suspect: 'не отвечает', dead: 'недоступен', left: 'остановлен', unknown: '-' },
  responseTime: 'Время ответа',
  timedOut: 'нет ответа',
}
