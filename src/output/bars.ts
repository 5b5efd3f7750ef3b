/** Bars and charts of block characters. Without Unicode they are drawn in ASCII. */

const unicodeMarks = { full: '█', shaded: '░', empty: '░', levels: '▁▂▃▄▅▆▇█' };
const asciiMarks = { full: '#', shaded: '+', empty: '.', levels: '_.-=#' };

/** The characters of bars. `levels` fill one cell from the bottom. */
export function barMarks(unicode: boolean) {
  return unicode ? unicodeMarks : asciiMarks;
}

/** A bar that is full only if the share is 1. */
export function shareBar(share: number, columns: number, unicode: boolean): string {
  const { full, empty } = barMarks(unicode);
  return full.repeat(Math.floor(share * columns)).padEnd(columns, empty);
}

/** Two shares of one whole: the first is full, and the second shaded. */
export function stackedBar(first: number, second: number, columns: number, unicode: boolean): string {
  const { full, shaded } = barMarks(unicode);
  return ''
    .padEnd(Math.round(first * columns), full)
    .padEnd(Math.round((first + second) * columns), shaded)
    .padEnd(columns);
}

/**
 * A chart with one column for each value, as rows from the top. A missing value is blank. Only 0 gets the lowest level.
 * @param top the value of a full column
 */
export function chartRows(values: readonly (number | undefined)[], top: number, rows: number, unicode: boolean) {
  const { levels } = barMarks(unicode);
  const heights = values.map((value) =>
    value === undefined ? 0 : 1 + Math.ceil((value / top) * (rows * levels.length - 1)),
  );
  return Array.from({ length: rows }, (_, row) => {
    const below = (rows - 1 - row) * levels.length;
    return heights.map((height) => levels[Math.min(height - below, levels.length) - 1] ?? ' ').join('');
  });
}
