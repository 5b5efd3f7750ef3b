/** The size of a quorum among `voters` voters: the smallest number that is more than half. */
export function majority(voters: number): number {
  return Math.floor(voters / 2) + 1;
}
