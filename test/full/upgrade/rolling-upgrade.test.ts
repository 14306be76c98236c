import { it } from '@jest/globals'
import { upgradeAndRollBack } from './rollout.ts'

it('[UPG-185] players keep playing through a rolling upgrade and a rollback on the embedded store', async () => {
  await upgradeAndRollBack({ STORAGE: 'embedded' })
})
