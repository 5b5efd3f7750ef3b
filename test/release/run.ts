/** Prints a line for each thing of this build that a program may rely on. A release keeps them in its file. */
import { ExitCode, errorCodes } from '../../src/base/error-codes.js';
import { warningCodes } from '../../src/base/warning-codes.js';
import { commandLines } from './commands.js';
import { documentLines } from './documents.js';
import { libraryApis } from './library.js';
import { metricLines } from './metrics.js';
import { variableLines } from './variables.js';

const lines = new Set([
  ...(await metricLines()),
  ...(await commandLines()),
  ...(await variableLines()),
  ...documentLines(),
  ...Object.entries(ExitCode).map(([name, code]) => `exit ${code} ${name}`),
  ...Object.entries(errorCodes).map(([code, { exit }]) => `error ${code} exit ${exit}`),
  ...Object.keys(warningCodes).map((code) => `warning ${code}`),
  ...Object.entries(libraryApis()).flatMap(([entry, api]) => api.lines.map((line) => `library ${entry} ${line}`)),
]);
process.stdout.write(`${[...lines].sort().join('\n')}\n`);
