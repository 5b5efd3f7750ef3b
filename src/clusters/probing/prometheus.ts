/** A page of metrics in the text format of Prometheus. A page has thousands of lines, so only those that are asked for are parsed. */

export interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

export interface MetricsPage {
  /** In the order of the page. Values that are not finite numbers are left out. */
  samples(name: string): Sample[];
  /** The sum of all samples of a metric. Undefined if the page has none. */
  total(name: string): number | undefined;
}

export function parseMetricsPage(text: string): MetricsPage {
  const samples = (name: string) =>
    [...text.matchAll(new RegExp(`^${name}(?:\\{(.{0,1000})\\})? (\\S+)$`, 'gm'))]
      .map(([, labels = '', value]) => ({
        labels: Object.fromEntries(labels.matchAll(/(\w+)="([^"]*)"/g).map(([, label, word]) => [label, word])),
        value: Number(value),
      }))
      .filter(({ value }) => Number.isFinite(value));
  return {
    samples,
    total: (name) => samples(name).reduce<number | undefined>((sum = 0, { value }) => sum + value, undefined),
  };
}
