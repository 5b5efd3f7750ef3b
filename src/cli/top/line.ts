import { escapeControl, type Style } from '../../output/style.js';

/** Text in one colour. */
export type Span = readonly [text: string, color?: keyof Style | undefined];
/** One row of the screen. */
export type Line = readonly Span[];

export interface Terminal {
  readonly width: number;
  readonly height: number;
  readonly unicode: boolean;
  readonly style: Style;
}

/** A line in one colour. */
export function line(text = '', color?: keyof Style): Line {
  return [[text, color]];
}

/** Escapes a line, and cuts it to the width. */
export function cut(spans: Line, width: number): Line {
  let room = width;
  return spans.map(([text, color]) => {
    const visible = escapeControl(text).slice(0, room);
    room -= visible.length;
    return [visible, color];
  });
}

/** Two blocks side by side. The right one starts after `leftWidth` columns. */
export function beside(left: readonly Line[], right: readonly Line[], leftWidth: number): Line[] {
  return Array.from({ length: Math.max(left.length, right.length) }, (_, at) => [
    ...cut([...(left[at] ?? []), [' '.repeat(leftWidth)]], leftWidth),
    ...(right[at] ?? []),
  ]);
}

/** The text for the terminal. */
export function paint(spans: Line, { width, style }: Terminal): string {
  return cut(spans, width)
    .map(([text, color]) => (color ? style[color](text) : text))
    .join('')
    .trimEnd();
}

/** `10:22:31`, in the time zone of this machine. */
export function clockText(ms: number): string {
  return new Date(ms).toTimeString().slice(0, 8);
}
