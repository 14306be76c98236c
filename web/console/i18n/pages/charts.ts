import type { Metric } from '../../../../src/backend/console/state.ts'

export interface ChartsMessages {
  readonly title: string
  readonly metrics: Readonly<Record<Metric, { readonly title: string; readonly unit?: string }>>
  readonly total: (count: string) => string
  readonly noData: string
  readonly store: {
    readonly title: string
    readonly name: (kind: string) => string
    readonly checking: string
    readonly available: (store: string) => string
    readonly degraded: (store: string) => string
    readonly overloaded: (store: string) => string
    readonly overloadHint: string
    readonly unavailable: (store: string, failures: number, servers: number) => string
    /** `silent` lists the servers that are not responding, and may be empty. */
    readonly writeLockHint: (silent: string) => string
    readonly server: string
    readonly latency: string
    readonly nodesUp: string
    readonly checkFailed: string
    readonly milliseconds: (ms: number) => string
    readonly nodes: (up: number, total: number) => string
  }
}

export const CHARTS_EN: ChartsMessages = {
  title: 'Last 15 minutes by region',
  metrics: {
    starts: { title: 'Starts', unit: 'per second' },
    errors: { title: 'Errors', unit: '5xx per second' },
    p95Ms: { title: 'API latency', unit: 'p95, ms' },
    activeSessions: { title: 'Active sessions' },
  },
  total: (count) => `${count} in 15 min`,
  noData: 'no data',
  store: {
    title: 'Store',
    name: (kind) => (kind === 'cassandra' ? 'Cassandra' : 'The embedded store'),
    checking: 'Checking the store…',
    available: (store) => `${store} is available.`,
    degraded: (store) => `${store} is available, but some nodes are down.`,
    overloaded: (store) => `${store} is overloaded.`,
    overloadHint:
      'Servers are delaying or rejecting the least urgent requests. If this lasts, add capacity to the store.',
    unavailable: (store, failures, servers) =>
      failures === servers
        ? `${store} is unavailable.`
        : `${store} is unavailable to ${failures} of ${servers} servers.`,
    writeLockHint: (silent) =>
      `A frozen process probably holds the store's write lock${silent && ` (not responding: ${silent})`}. Resume or kill that process. If no process is frozen, check the disk.`,
    server: 'Server',
    latency: 'Latency',
    nodesUp: 'Nodes up',
    checkFailed: 'check failed',
    milliseconds: (ms) => `${ms.toLocaleString('en')} ms`,
    nodes: (up, total) => `${up} of ${total}`,
  },
}

export const CHARTS_RU: ChartsMessages = {
  title: 'Последние 15 минут по регионам',
  metrics: {
    starts: { title: 'Новые сессии', unit: 'в секунду' },
    errors: { title: 'Ошибки', unit: '5xx в секунду' },
    p95Ms: { title: 'Время ответа API', unit: 'p95, мс' },
    activeSessions: { title: 'Активные сессии' },
  },
  total: (count) => `${count} за 15 мин`,
  noData: 'нет данных',
  store: {
    title: 'Хранилище',
    name: (kind) => (kind === 'cassandra' ? 'Cassandra' : 'Встроенная база данных'),
    checking: 'Идёт проверка хранилища…',
    available: (store) => `${store} доступна.`,
    degraded: (store) => `${store} доступна, но часть узлов не отвечает.`,
    overloaded: (store) => `${store} перегружена.`,
    overloadHint:
      'Серверы задерживают или отклоняют наименее срочные запросы. Если это не проходит, увеличьте мощность хранилища.',
    unavailable: (store, failures, servers) =>
      failures === servers
        ? `${store} недоступна.`
        : `${store} недоступна для части серверов (${failures} из ${servers}).`,
    writeLockHint: (silent) =>
      `Вероятно, блокировку записи удерживает зависший процесс${silent && ` (нет ответа от ${silent})`}. Возобновите или завершите его. Если зависших процессов нет, проверьте диск.`,
    server: 'Сервер',
    latency: 'Время ответа',
    nodesUp: 'Доступно узлов',
    checkFailed: 'сбой проверки',
    milliseconds: (ms) => `${ms.toLocaleString('ru')} мс`,
    nodes: (up, total) => `${up} из ${total}`,
  },
}
