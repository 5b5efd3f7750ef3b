/** Lines about the end of a process that are in no product's format: those of systemd, of Go, and of a failed start. */
import type { Happening } from '../facts.js';
import { lackOfSpaceIn, quotesMasked, safeText } from '../problems.js';
import type { Line } from '../wrappers.js';

const exited =
  /^(?:etcd|vault|openbao|nomad|consul|k3s|rke2)[\w@-]{0,60}\.service: Main process exited, code=\w+, status=([\w/]{1,30})/;
/** The products print these if they end before their log begins. */
const refused =
  /^(?:==> (?=E))?((?:flag provided but not defined: |invalid (?:boolean )?value "|[Ee]rror (?:initializing|loading|parsing|starting|reading|configuring|setting up) ).*)/;

/** A server that reloads its configuration prints the same errors, and goes on. */
export const isReload = ({ text }: Line) => /^==> (?:Reloading configuration|\w+ reload triggered)/.test(text);

/** @param server the program that has written the last line of a product in this file */
export function readProcessEnd({ text, pid, program }: Line, server: string | undefined): Happening | undefined {
  const status = pid === '1' || program === 'systemd' ? exited.exec(text)?.[1] : undefined;
  if (status === '0/SUCCESS') return { type: 'stop', text: 'exited', isVague: true };
  if (status !== undefined) return { type: 'crash', text: `ended with the status ${status}` };
  // A journal may have the lines of all programs.
  if (program !== undefined && program !== server && !/etcd|vault|bao|nomad|consul|k3s|rke2/.test(program))
    return undefined;
  // The text of a panic is left out, because it may quote data.
  if (text.startsWith('panic: '))
    return { type: 'crash', text: ['panicked', lackOfSpaceIn(text) ?? []].flat().join(': ') };
  const [, reason] = refused.exec(text) ?? [];
  return reason === undefined ? undefined : { type: 'failed-start', text: safeText(quotesMasked(reason)) };
}
