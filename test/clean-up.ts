import { afterAll, afterEach } from 'vitest';

type CleanUp = () => unknown;

/**
 * Clean-up after each test and each file. Shared helpers cannot use hooks: a hook would belong to the first file that
 * loads the helper.
 */
const [behindTest, behindFile]: [CleanUp[], CleanUp[]] = [[], []];

/** Registers a clean-up for the end of the current test. The last one runs first. */
export function afterThisTest(cleanUp: CleanUp): void {
  behindTest.push(cleanUp);
}

/** Registers a clean-up for the end of the current file. */
export function afterThisFile(cleanUp: CleanUp): void {
  behindFile.push(cleanUp);
}

/** Called for each file of tests. */
export function registerCleanUp(): void {
  afterEach(() => doAll(behindTest));
  afterAll(() => doAll(behindFile));
}

async function doAll(cleanUps: CleanUp[]): Promise<void> {
  for (const cleanUp of cleanUps.splice(0).reverse()) await cleanUp();
}
