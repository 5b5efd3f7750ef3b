/** Lines about the end of a process that are in no product's format: those of systemd, of Go, and of a failed start. */
import type { Happening } from '../facts.js';
import { lackOfSpaceIn, quotesMasked, safeText } from '../problems.js';
import type { Line } from '../wrappers.js';

const exited = /^([\w@.:\\-]{1,255}\.service): Main process exited, code=\w+, status=([\w/]{1,30})/;
/** The products print these if they end before their log begins. */
const refused =
  /^(?:==> (?=E))?((?:flag provided but not defined: |invalid (?:boolean )?value "|[Ee]rror (?:initializing|loading|parsing|starting|reading|configuring|setting up) ).*)/;

/** A server that reloads its configuration prints the same errors, and goes on. */
export const isReload = ({ text }: Line) => /^==> (?:Reloading configuration|\w+ reload triggered)/.test(text);

export interface ProcessEnd {
  readonly fact: Happening;
  /** Set if systemd tells the end of this unit. Otherwise the line is about the process that wrote it. */
  readonly unit?: string | undefined;
}

/** The process may be any on its host, because a journal may have the lines of all programs. */
export function readProcessEnd({ text, pid, program }: Line): ProcessEnd | undefined {
  const [, unit, status] = (pid === '1' || program === 'systemd' ? exited.exec(text) : null) ?? [];
  if (status === '0/SUCCESS') return { unit, fact: { type: 'stop', text: 'exited', isVague: true } };
  if (status !== undefined) return { unit, fact: { type: 'crash', text: `ended with the status ${status}` } };
  // The text of a panic is left out, because it may quote data.
  if (text.startsWith('panic: '))
    return { fact: { type: 'crash', text: ['panicked', lackOfSpaceIn(text) ?? []].flat().join(': ') } };
  const [, reason] = refused.exec(text) ?? [];
  return reason === undefined ? undefined : { fact: { type: 'failed-start', text: safeText(quotesMasked(reason)) } };
}
