import { createNode } from 'gamemesh/gossip'

const [name = 'test1', listen = 'localhost:7101', ...seeds] = process.argv.slice(2)
const node = await createNode({ name, listen })

node.on('join', ({ member }) => console.log(`Node joined: ${member.name}`))
node.on('restart', ({ member }) => console.log(`Node joined: ${member.name}`))
node.on('leave', ({ member }) => console.log(`Node left: ${member.name}`))
node.on('dead', ({ member }) => console.log(`Node left: ${member.name}`))
node.on('update', ({ member }) => console.log(`Node updated: ${member.name}`))
node.on('broadcast', ({ from, payload }) => console.log(from, 'says:', payload.json))

console.log(`Seeds contacted: ${await node.join(seeds)}`)
for (const member of node.members()) console.log(`Member: ${member.name} ${member.address}`)
await node.broadcast('greeting', 'Hello, cluster!')
process.once('SIGINT', () => void node.close({ leave: true }))
