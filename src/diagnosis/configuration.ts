export { toConfigData } from '../clusters/raftctl/diagnosis/configuration.js';
export { configText } from './status-data.js';
