/** The median; 0 for an empty list. */
export function median(figures: readonly number[]): number {
  const sorted = [...figures].sort((a, b) => a - b);
  const half = sorted.length / 2;
  return ((sorted[Math.ceil(half) - 1] ?? 0) + (sorted[Math.floor(half)] ?? 0)) / 2;
}

/** The standard error of the median, assuming a normal distribution. Needs at least two figures. */
export function medianError(figures: readonly number[]): number | undefined {
  if (figures.length < 2) return undefined;
  const mean = figures.reduce((sum, figure) => sum + figure, 0) / figures.length;
  const variance = figures.reduce((sum, figure) => sum + (figure - mean) ** 2, 0) / (figures.length - 1);
  return Math.sqrt((Math.PI / 2) * (variance / figures.length));
}
