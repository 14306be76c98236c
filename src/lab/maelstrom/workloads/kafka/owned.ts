import { HashRing } from '../../../../mesh/membership/hash-ring.ts'
import type { Call } from '../../node/call.ts'
import { ERROR_CODE } from '../../protocol/errors.ts'
import { type LogEntry, replicatedKafka } from './replicated.ts'
import type { Message } from './requests.ts'

const PERIOD_MS = 100
const OWNER_ATTEMPTS = 3

/**
 * Consistent hashing gives each key one owner. Only the owner assigns offsets, so other nodes forward `send` requests
 * to the owner.
 */
export const efficient = replicatedKafka(PERIOD_MS, (context, replicator) => {
  const { nodes, self } = context
  const owners = new HashRing(nodes)
  const logs = new Map<string, Message[]>()

  const add = (key: string, message: Message) => {
    const log = logs.get(key)
    if (log) log.push(message)
    else logs.set(key, [message])
  }
  const append = (key: string, message: unknown, call: Call) => {
    const offset = logs.get(key)?.length ?? 0
    add(key, [offset, message])
    replicator.publish(['m', key, offset, message] satisfies LogEntry)
    call.reply({ offset })
  }
  const forward = (owner: string, key: string, message: unknown, call: Call) =>
    context.request(owner, { type: 'send', key, msg: message }, { attempts: OWNER_ATTEMPTS }, (result) => {
      if (result.ok) call.reply({ offset: result.body['offset'] })
      else
        call.fail(
          ERROR_CODE.timeout,
          `could not forward the request to ${owner}, which owns ${key}: ${result.text}`,
        )
    })

  return {
    send: (key, message, call) => {
      const owner = owners.nodeOf(key) ?? self
      if (owner === self || nodes.includes(call.src)) append(key, message, call)
      else forward(owner, key, message, call)
    },
    visibleMessages: (key) => logs.get(key) ?? [],
    receive: ([kind, key, offset, message]) => {
      if (kind === 'm') add(key, [offset, message])
    },
  }
})
