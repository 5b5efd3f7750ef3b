import { registerCleanUp } from './clean-up.js';

// Runs before each test file, even if files share a process.
registerCleanUp();
