import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from '@jest/globals'
import { MAX_NAME_LENGTH } from '#src/mesh/wire/limits.ts'
import { readProjectFile, ROOT } from '#support/project-files.ts'

it("[DOC-1240] the mesh guide's custom value type keeps the lower of two nodes' values", async () => {
  const [, example = ''] = /^```js\n(.*?)^```/ms.exec(readProjectFile('docs/gossip/mesh.md')) ?? []
  const program = `
    ${example.replace('@gamemesh/mesh', './src/mesh/sdk/index.ts').replace(':7105', ':0')}
    const other = await createNode({ name: 'track-2', listen: 'localhost:0', types: [lowest] })
    other.update('best_lap', lowest, () => 80)
    const merged = new Promise((resolve) => other.watch('best_lap', ({ value }) => value !== 80 && resolve(value)))
    await other.join([node.address])
    process.stdout.write(String(await merged))
    await Promise.all([node.close(), other.close()])
  `

  const { stdout } = await promisify(execFile)(process.execPath, ['--eval', program], { cwd: ROOT })

  expect(stdout).toBe('71')
})

it("[DOC-1240] the mesh guide's embedded node prints only members and values", async () => {
  const [, example = ''] = /^```ts\n(.*?)^```/ms.exec(readProjectFile('docs/gossip/mesh.md')) ?? []
  const program = `
    ${example.replace('@gamemesh/mesh', './src/mesh/sdk/index.ts').replace(':7103', ':0').replace("'localhost:7101'", '')}
    const other = await createNode({ name: 'shop-2', listen: 'localhost:0' })
    await other.join([node.address])
    await new Promise((resolve) => node.on('round', resolve))
    process.stdout.write('', () => process.exit())
  `

  const { stdout } = await promisify(execFile)(process.execPath, ['--eval', program], { cwd: ROOT })

  expect(stdout.trim().split('\n').toSorted()).toEqual(['feature_x_enabled true', 'shop-2 joined'])
})

it("[MESH-3243] the mesh guide's set and counter keep the writes of a node that restarts", async () => {
  const [, imports = '', updates = ''] =
    /^### Value types.*?^```ts\n(.*?)\n\n(.*?)^```/ms.exec(readProjectFile('docs/gossip/mesh.md')) ?? []
  const program = `
    ${imports.replace('@gamemesh/mesh', './src/mesh/sdk/index.ts')}
    import { createNode } from './src/mesh/sdk/index.ts'
    const seed = await createNode({ name: 'seed', listen: 'localhost:0' })
    for (const userId of ['ann', 'bob']) {
      const node = await createNode({ name: 'shop-1'.padEnd(${MAX_NAME_LENGTH}, '1'), listen: 'localhost:0' })
      // Writing before the join ensures that the node has not received its earlier writes.
      ${updates}
      node.set(userId, true)
      const arrived = new Promise((resolve) => seed.watch(userId, resolve))
      await node.join([seed.address])
      await arrived
      await node.close({ leave: true })
    }
    process.stdout.write(JSON.stringify([seed.get('banned'), seed.get('sales')]))
    await seed.close()
  `

  const { stdout } = await promisify(execFile)(process.execPath, ['--eval', program], { cwd: ROOT })

  expect(JSON.parse(stdout)).toEqual([['ann', 'bob'], 10])
})
