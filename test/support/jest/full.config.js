import { createConfig } from './create-config.js'

export default createConfig(['quick', 'deep', 'full'])
