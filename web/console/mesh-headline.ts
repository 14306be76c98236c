import type { MeshView } from '../../src/backend/regions/discovery/mesh-port.ts'
import type { MeshMessages } from './i18n/pages/mesh.ts'

export function meshHeadline(views: readonly MeshView[], messages: MeshMessages): string {
  const responsive = views.filter(({ responseMs }) => responseMs !== undefined)
  const unresponsive = views.filter((view) => !responsive.includes(view)).map(({ name }) => name)
  const disagreements = responsive.flatMap(({ name: other }) => {
    const observer = responsive.find(({ members }) => members[other] !== 'alive')
    return observer ? [messages.disagreement(observer.name, other)] : []
  })
  const healthy = responsive.length - disagreements.length
  if (healthy === views.length) return messages.allHealthy(healthy)
  const reason = unresponsive.length > 0 ? messages.noResponse(unresponsive.join(', ')) : disagreements[0]
  return `${messages.someHealthy(healthy, views.length)} ${reason}`
}
