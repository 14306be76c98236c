export { deepConfig as default } from '../../../jest.config.js'
