/** The default for a program that gives the Raft core no random source. A fixed seed would repeat after a restart. */
export const systemRandom: () => number = Math.random;
