import { z } from 'zod'
import type { ReportDiscard } from '../../base/discards.ts'
import { readEntries, readValue } from '../../platform/tolerant-reader.ts'
import type { MeshView } from '../regions/discovery/mesh-port.ts'

const meshView = z.record(z.string(), z.unknown())
const member = z.tuple([z.string(), z.enum(['alive', 'suspect', 'dead', 'left'])])

/** Parses another server's view of the mesh, which maps each member's name to its status. */
export function parseMeshView(
  response: unknown,
  reportDiscard: ReportDiscard,
): MeshView['members'] | undefined {
  const view = readValue(meshView, response, 'mesh_view', reportDiscard)
  return view && Object.fromEntries(readEntries(member, Object.entries(view), 'mesh_view', reportDiscard))
}
