import { createConfig } from './create-config.js'

const config = createConfig(['quick'])

export default {
  ...config,
  projects: config.projects.filter(({ displayName }) => displayName === 'unit'),
}
