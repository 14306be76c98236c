import type { ConsoleEvent, ConsoleRegion } from '../backend/console/state.ts'
import { explainProblem, type HealthProblem } from '../backend/regions/health/health-problems.ts'
import { describeEventEn, describeEventRu } from './events.ts'
import { playersRu, pluralFormRu, pluralize, pluralizeRu, sessionsRu } from './format.ts'

/**
 * The strings that both the console and `gamemesh top` display. The console's other strings are in `web/console/i18n`.
 */
export interface SummaryMessages {
  readonly noPlayers: (servers: number) => string
  readonly playersOnline: (players: number, places: string) => string
  readonly sessionsWithoutPlayer: (sessions: number) => string
  readonly playersInRegion: (players: number, region: string) => string
  readonly playersStalled: string
  readonly unhealthy: (server: string, problem: string) => string
  /** `others` is the number of unavailable regions that are not listed in `regions`. */
  readonly outage: (regions: readonly string[], others: number) => string
  readonly failover: (relocated: number, players: number, regions: readonly string[]) => string
  /** `region` is undefined if several regions are unavailable. */
  readonly sessionsStranded: (sessions: number, region: string | undefined) => string
  readonly sessionsLost: (sessions: number) => string
  /** `sessions` is undefined until a server has reported a count. */
  readonly allRegionsAvailable: (sessions: number | undefined, regions: number) => string
  readonly sessionsOnMain: (sessions: number) => string
  readonly noRegions: string
  readonly connectedTo: (server: string) => string
  readonly servers: string
  readonly regionColumns: readonly [region: string, state: string, sessions: string, servers: string]
  readonly status: Readonly<Record<ConsoleRegion['status'], string>>
  readonly event: (event: ConsoleEvent) => string
}

const listEn = new Intl.ListFormat('en')
const listRu = new Intl.ListFormat('ru')
const PROBLEMS_RU: Readonly<Record<string, string>> = {
  store: 'он не может работать с хранилищем',
  slow: 'он работает слишком медленно',
  mesh: 'у него нет связи с другими серверами',
  key: 'кластер требует аутентификации, а у него нет PLAYER_KEY',
} satisfies Record<HealthProblem, string>

export const SUMMARY_EN: SummaryMessages = {
  noPlayers: (servers) => `${pluralize(servers, 'server')}, no players yet.`,
  playersOnline: (players, places) => `${pluralize(players, 'player')} online: ${places}.`,
  sessionsWithoutPlayer: (sessions) =>
    `${pluralize(sessions, 'other session')} ${sessions === 1 ? 'has' : 'have'} no connected player.`,
  playersInRegion: (players, region) => `${players} in ${region}`,
  playersStalled: 'Some players have been waiting over a second for a response.',
  unhealthy: (server, problem) => `${server} is unhealthy: ${explainProblem(problem).description}.`,
  outage: (regions, others) =>
    `${listEn.format(others > 0 ? [...regions, `${others} more`] : regions)} ${regions.length === 1 ? 'is' : 'are'} unavailable.`,
  failover(relocated, players, regions) {
    const to = `${regions.length === 1 ? 'region' : 'regions'} ${listEn.format(regions)}`
    if (relocated === 0) return `${players === 1 ? '1 player is' : `${players} players are`} reconnecting.`
    if (relocated === players)
      return `${players === 1 ? '1 player' : `All ${players} affected players`} relocated to ${to}.`
    return `${relocated} of ${players} affected players relocated to ${to}.`
  },
  sessionsStranded: (sessions, region = 'those regions') =>
    `${pluralize(sessions, 'session')} ${sessions === 1 ? 'remains' : 'remain'} in ${region}.`,
  sessionsLost: (sessions) =>
    `${pluralize(sessions, 'acknowledged session')} ${sessions === 1 ? 'is' : 'are'} missing from the store.`,
  allRegionsAvailable: (sessions, regions) =>
    `${sessions === undefined ? '' : `${pluralize(sessions, 'session')} in `}${pluralize(regions, 'region')}.`,
  sessionsOnMain: (sessions) => `${pluralize(sessions, 'session')} on the main server.`,
  noRegions: 'No regional servers have joined yet.',
  connectedTo: (server) => `connected to ${server}`,
  servers: 'Servers in the mesh',
  regionColumns: ['Region', 'Status', 'Sessions', 'Servers'],
  status: { available: 'available', draining: 'draining', unavailable: 'unavailable' },
  event: describeEventEn,
}

export const SUMMARY_RU: SummaryMessages = {
  noPlayers: (servers) => `${pluralizeRu(servers, 'сервер', 'сервера', 'серверов')}, игроков пока нет.`,
  playersOnline: (count, places) => `${playersRu(count)} онлайн: ${places}.`,
  sessionsWithoutPlayer: (count) => `Ещё ${sessionsRu(count)} без подключённого игрока.`,
  playersInRegion: (count, region) => `${count} в ${region}`,
  playersStalled: 'Некоторые игроки ждут ответа дольше секунды.',
  unhealthy: (server, problem) => `Сервер ${server} неисправен: ${PROBLEMS_RU[problem] ?? problem}.`,
  outage: (regions, others) =>
    regions.length === 1
      ? `Регион ${regions[0]} недоступен.`
      : `Регионы ${listRu.format(others > 0 ? [...regions, `ещё ${others}`] : regions)} недоступны.`,
  failover(relocated, count, regions) {
    const to = listRu.format(regions)
    if (relocated === 0)
      return `${playersRu(count)} ${pluralFormRu(count, 'переподключается', 'переподключаются')}.`
    if (relocated === count)
      return count === 1 ? `Игрок перешёл в ${to}.` : `Все игроки (${count}) перешли в ${to}.`
    return `В ${to} ${pluralFormRu(relocated, 'перешёл', 'перешли')} ${relocated} из ${pluralizeRu(count, 'игрока', 'игроков', 'игроков')}.`
  },
  sessionsStranded: (count, region = 'этих регионах') =>
    `В ${region} ${pluralFormRu(count, 'остаётся', 'остаются')} ${sessionsRu(count)}.`,
  sessionsLost: (count) =>
    `Из хранилища ${pluralFormRu(count, 'пропала', 'пропали')} ${pluralizeRu(count, 'подтверждённая сессия', 'подтверждённые сессии', 'подтверждённых сессий')}.`,
  allRegionsAvailable: (count, regions) =>
    count === undefined
      ? `${pluralizeRu(regions, 'регион', 'региона', 'регионов')}.`
      : `${sessionsRu(count)} в ${pluralizeRu(regions, 'регионе', 'регионах', 'регионах')}.`,
  sessionsOnMain: (count) => `${sessionsRu(count)} на главном сервере.`,
  noRegions: 'Региональных серверов пока нет.',
  connectedTo: (server) => `подключено к ${server}`,
  servers: 'Доступные серверы',
  regionColumns: ['Регион', 'Статус', 'Сессии', 'Серверы'],
  status: { available: 'доступен', draining: 'выводится из работы', unavailable: 'недоступен' },
  event: describeEventRu,
}
