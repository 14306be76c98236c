import { pluralizeRu } from '../../../src/status-text/format.ts'
import { SUMMARY_RU } from '../../../src/status-text/messages.ts'
import type { Messages } from './messages.ts'
import { OVERVIEW_RU } from './pages/overview.ts'
import { SESSIONS_RU } from './pages/sessions.ts'
import { MATCHES_RU } from './pages/matches.ts'
import { REGIONS_RU } from './pages/regions.ts'
import { CHARTS_RU } from './pages/charts.ts'
import { PLAYERS_RU } from './pages/players.ts'
import { MESH_RU } from './pages/mesh.ts'

export const RUSSIAN: Messages = {
  locale: 'ru',
  views: {
    overview: 'Обзор',
    sessions: 'Сессии',
    leaderboard: 'Рейтинг',
    matches: 'Матчи',
    regions: 'Регионы',
    mesh: 'Mesh-сеть',
    lab: 'Лаборатория',
  },
  connectionStatus: {
    connecting: () => 'подключение',
    live: SUMMARY_RU.connectedTo,
    stale: (server) => `нет связи с ${server}`,
    rejected: () => 'нужен токен',
  },
  staleDataWarning: (seconds) =>
    `Сервер не отвечает. Данные получены ${pluralizeRu(seconds, 'секунду', 'секунды', 'секунд')} назад.`,
  otherServers: 'Другие серверы:',
  token: {
    problems: {
      missing: 'Нужен токен оператора.',
      invalid: 'Токен недействителен или отозван.',
      readOnly: 'Этот токен даёт доступ только для чтения.',
    },
    hint: 'Создайте токен одной из этих команд и вставьте его ниже. Он хранится только в этой вкладке.',
    inFolder: 'В папке, из которой запущен сервер',
    withGameCompose: 'Если ваша игра работает в Docker Compose',
    withCloneCompose: 'Если клон Gamemesh работает в Docker Compose',
    field: 'Токен оператора',
    submit: 'Применить',
  },
  summary: SUMMARY_RU,
  overview: OVERVIEW_RU,
  copy: 'Копировать',
  copied: 'Скопировано',
  charts: CHARTS_RU,
  sessions: SESSIONS_RU,
  players: PLAYERS_RU,
  matches: MATCHES_RU,
  regions: REGIONS_RU,
  mesh: MESH_RU,
  confirm: 'Да',
  cancel: 'Отмена',
  apiLink: 'API',
}
