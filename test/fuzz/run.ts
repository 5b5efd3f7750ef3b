import { runCommand } from '../command-line/options.js';
import { main } from './command.js';

// Entry point of `npm run fuzz`. See `--help`.
await runCommand(() => main(process.argv.slice(2)));
