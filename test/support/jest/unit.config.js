export { unitConfig as default } from '../../../jest.config.js'
