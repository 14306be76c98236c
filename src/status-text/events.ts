import type { ConsoleEvent } from '../backend/console/state.ts'
import { formatDuration, pluralize, pluralFormRu, playersRu, sessionsRu } from './format.ts'

export function describeEventEn(event: ConsoleEvent): string {
  switch (event.kind) {
    case 'unavailable':
      return `${event.region} is unavailable`
    case 'recovered':
      return `${event.region} is available again`
    case 'joined':
      return `${event.region} joined`
    case 'removed':
      return `${event.region} was removed`
    case 'sessionLost':
      return `Session ${event.sessionId} is missing from the store`
    case 'draining':
      return `${event.region} is draining`
    case 'drainCanceled':
      return `${event.region} is accepting sessions again`
    case 'relocated':
      return `${pluralize(event.sessions, 'session')} relocated from ${event.from} to ${event.to}`
    case 'playersJoined': {
      const places = Object.entries(event.players).map(([region, players]) => `${players} in ${region}`)
      return `Players joined: ${places.join(', ')}`
    }
    case 'playersLeft':
      return `${pluralize(event.players, 'player')} left`
    case 'killed':
      // The count can be a few seconds old, so a count of 0 does not prove that the region was empty.
      if (event.players === 0) return `${event.region} was killed`
      return `${event.region} was killed with ${pluralize(event.players, 'player')} online`
    case 'playersReconnected':
      return `${event.players === 1 ? `The demo player from ${event.region}` : `All ${event.players} demo players from ${event.region}`} reconnected; the longest interruption was ${formatDuration(event.longestPauseMs, 'ms', 's')}`
    default:
      return describeUnknown(event)
  }
}

export function describeEventRu(event: ConsoleEvent): string {
  switch (event.kind) {
    case 'unavailable':
      return `Регион ${event.region} недоступен`
    case 'recovered':
      return `Регион ${event.region} снова доступен`
    case 'joined':
      return `Подключился регион ${event.region}`
    case 'removed':
      return `Регион ${event.region} удалён`
    case 'sessionLost':
      return `Сессия ${event.sessionId} пропала из хранилища`
    case 'draining':
      return `Регион ${event.region} выводится из работы`
    case 'drainCanceled':
      return `Регион ${event.region} снова принимает сессии`
    case 'relocated':
      return `${sessionsRu(event.sessions)} ${pluralFormRu(event.sessions, 'перенесена', 'перенесены')} из ${event.from} в ${event.to}`
    case 'playersJoined': {
      const places = Object.entries(event.players).map(([region, count]) => `${count} в ${region}`)
      return `Подключились игроки: ${places.join(', ')}`
    }
    case 'playersLeft':
      return `${pluralFormRu(event.players, 'Отключился', 'Отключились')} ${playersRu(event.players)}`
    case 'killed':
      if (event.players === 0) return `Регион ${event.region} остановлен`
      return `Регион ${event.region} остановлен (игроков онлайн: ${event.players})`
    case 'playersReconnected':
      return `${event.players === 1 ? `Демоигрок из ${event.region} переподключился` : `Все демоигроки из ${event.region} (${event.players}) переподключились`}; самый долгий перерыв — ${formatDuration(event.longestPauseMs, 'мс', 'с')}`
    default:
      return describeUnknown(event)
  }
}

/** A newer server can send an event that this version has no text for. */
function describeUnknown(event: never): string {
  return (event as ConsoleEvent).kind
}
