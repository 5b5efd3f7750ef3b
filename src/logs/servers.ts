/**
 * Tells a member's server from the other processes of its host. A whole journal also has the failures of backup jobs,
 * agents and command-line clients, whose names begin like that of the server.
 */
import { basename } from 'node:path';
import type { ProcessEnd } from './dialects/process.js';
import { detached } from './evidence.js';
import type { Line, Process } from './wrappers.js';
import type { Writer } from './writers.js';

const programs = ['etcd', 'vault', 'bao', 'openbao', 'nomad', 'consul', 'k3s', 'rke2'];

export function processOf({ program, pid, unit }: Line): Process {
  return { program: program && detached(program), pid: pid && detached(pid), unit: unit && detached(unit) };
}

/** Other programs log in the format of the products too. Of two processes, the server has told more. */
export function isLikelierServer(writer: Writer, than: Writer | undefined): boolean {
  if (than === undefined || (writer.process.pid === than.process.pid && isSameProgram(writer.process, than.process)))
    return true;
  const rank = ({ run, isIdentified, isKnown }: Writer) => (run.hasStart || isIdentified ? 2 : isKnown ? 1 : 0);
  return rank(writer) >= rank(than);
}

/** A line without a wrapper names no program, so it fits any. */
export function isSameProgram(one: Process, other: Process): boolean {
  const fits = (a?: string, b?: string) => a === undefined || b === undefined || a === b;
  return fits(one.program, other.program) && fits(one.unit, other.unit);
}

/** Whether a line tells the end of this server, or the failed start of its next process. */
export function isEndOf(server: Writer | undefined, line: Line, { fact, unit }: ProcessEnd): boolean {
  if (server === undefined)
    return fact.type === 'failed-start' && (line.program === undefined || programs.includes(basename(line.program)));
  if (unit !== undefined) return isUnitOf(server, unit);
  return isSameProgram(line, server.process) && (fact.type === 'failed-start' || line.pid === server.process.pid);
}

/** If the journal does not name the server's unit, only the usual names count: `etcd`, `etcd@a` or `rke2-server`. */
function isUnitOf({ process, product }: Writer, unit: string): boolean {
  if (process.unit !== undefined) return process.unit === unit;
  const program = basename(process.program ?? '');
  // A script or Docker may run the server.
  const own = programs.includes(program) ? program : product;
  const name = unit.replace(/(?:-server)?(?:@.*)?\.service$/, '');
  return name === own || (name === 'openbao' && (own === 'bao' || own === 'vault'));
}
