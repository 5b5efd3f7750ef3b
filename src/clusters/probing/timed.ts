/** Runs a call, and measures how long it takes. */
export async function timed<Result>(call: () => Result): Promise<{ result: Awaited<Result>; ms: number }> {
  const startMs = performance.now();
  const result = await call();
  return { result, ms: performance.now() - startMs };
}
