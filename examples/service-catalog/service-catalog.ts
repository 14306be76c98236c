import { type GossipNode, type Json, LwwRegister, jsonCodec, liveJson } from 'gamemesh/gossip'

export interface ServiceInstance {
  readonly id: string
  readonly service: string
  readonly address: string
  readonly port: number
}

/**
 * Which instances of which services there are. An instance is one key, so that registering it again replaces what was said
 * before. The keys are ephemeral: the instances that a node has registered go when it goes.
 */
export class ServiceCatalog {
  readonly #node: GossipNode

  constructor(node: GossipNode) {
    this.#node = node
  }

  register(instance: ServiceInstance): void {
    const value: Json = { ...instance }
    this.#node.update(
      instanceKey(instance.service, instance.id),
      liveJson,
      (current, stamp) => current?.write(stamp, value) ?? new LwwRegister(jsonCodec, stamp, value),
    )
  }

  /** Only where it was registered; false: it was not. */
  deregister(service: string, id: string): boolean {
    return this.#node.delete(instanceKey(service, id))
  }

  resolve(service: string): ServiceInstance[] {
    const prefix = instanceKey(service, '')
    return this.#node.keys(prefix).flatMap((key) => {
      const value = this.#node.get(key)
      return isInstance(value) ? [value] : []
    })
  }

  onChange(service: string, listener: (instances: ServiceInstance[]) => void): () => void {
    return this.#node.watch(instanceKey(service, ''), () => listener(this.resolve(service)))
  }
}

function instanceKey(service: string, id: string): string {
  return `service/${encodeURIComponent(service)}/${encodeURIComponent(id)}`
}

/** Other programs of the mesh may have put anything there. */
function isInstance(value: unknown): value is ServiceInstance {
  if (typeof value !== 'object' || value === null) return false
  const { id, service, address, port } = value as Partial<Record<keyof ServiceInstance, unknown>>
  return [id, service, address].every((field) => typeof field === 'string') && typeof port === 'number'
}
