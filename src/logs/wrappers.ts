/** Takes off what journald, syslog, kubectl, Docker or a container runtime has put around the line of a program. */
import { countAt, fieldAt, textAt } from '../base/json-fields.js';

export interface Line {
  readonly text: string;
  /** The text as JSON, if it had to be parsed. */
  readonly json?: unknown;
  readonly time?: string | number | undefined;
  /** The machine or the pod. */
  readonly host?: string | undefined;
  readonly program?: string | undefined;
  /** Tells the processes of one host apart. systemd has the id 1. */
  readonly pid?: string | undefined;
  /** The unit of systemd that runs the process. Only journald's JSON has it. */
  readonly unit?: string | undefined;
  /** journald's JSON has the level that etcd 3.4 leaves out of its message. */
  readonly priority?: number | undefined;
  /** The next line continues this one. */
  readonly isPartial?: boolean;
}

export type Process = Pick<Line, 'program' | 'pid' | 'unit'>;

const iso = String.raw`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{1,9})?(?:Z|[+-]\d\d:?\d\d)`;
const clock = String.raw`\d\d:\d\d:\d\d(?:\.\d{1,9})?`;
/** Without a process id, only its name tells a program from the first words of a message. */
const program = String.raw`([^\s[]{1,64})\[(\d{1,10})\]: ?|([\w./-]{0,40}(?:etcd|vault|bao|nomad|consul|k3s|rke2|raftctl|systemd)[\w.@-]{0,40}):(?: |$)`;
/** `journalctl` as `short`, `short-precise`, `short-iso` and `short-full`, and syslog. The month may be in any language. */
const journal = new RegExp(
  String.raw`^(?:<\d{1,3}>)?(?:( ?[^\s[{]{1,12} {1,3}\d\d? ${clock}|${iso})|\S{1,12} (\d{4}-\d\d-\d\d ${clock}) (\S{1,6})) ([\w.-]{1,253}) (?:${program})`,
);
/** `kubectl logs --prefix`, and `docker compose logs`. */
const prefix = /^(?:\[pod\/([^/\]]{1,253})\/[^\]]{1,63}\]|([\w.-]{1,63}) {1,40}\|)(?: |$)/;
/** The timestamps of `kubectl logs`, and the files of a container runtime. The products' own lines have a level after the time. */
const runtime = new RegExp(
  String.raw`^(${iso}) (?:std(?:out|err) ([FP])(?: |$)|(?!\[[A-Z]{4,5}\] | +(?:debug|info|warn|error|fatal|panic)  ))`,
);
const colour = /(?:\p{Cc}|#033)\[[\d;]{0,30}[mK]/gu;

const withoutColours = (text: string) =>
  text.includes('\u001b') || text.includes('#033') ? text.replace(colour, '') : text;

export function unwrap(coloured: string): Line {
  if (coloured.startsWith('{')) return coloured.startsWith('{"level":"') ? { text: coloured } : unwrapJson(coloured);
  const raw = withoutColours(coloured);
  const logged = journal.exec(raw);
  if (logged !== null) {
    const [head, short, full, zone, host, name, pid, bareName] = logged;
    const time = short?.trimStart() ?? `${full}${zone === 'UTC' ? 'Z' : ''}`;
    return { text: raw.slice(head.length), time, host, program: name ?? bareName, pid };
  }
  const [named = '', pod, service] = prefix.exec(raw) ?? [];
  const rest = raw.slice(named.length);
  const [stamp = '', time, part] = runtime.exec(rest) ?? [];
  return { text: rest.slice(stamp.length), time, host: pod ?? service, isPartial: part === 'P' };
}

function unwrapJson(raw: string): Line {
  const json = parsed(raw);
  const [message, log] = [fieldAt(json, 'MESSAGE'), fieldAt(json, 'log')];
  if (typeof log === 'string')
    return { text: withoutColours(log), time: textAt(json, 'time'), isPartial: !log.endsWith('\n') };
  if (message === undefined) return { text: raw, json };
  // journald gives the bytes of a message that has control characters.
  const text = Array.isArray(message)
    ? Buffer.from(message.map(Number)).toString()
    : typeof message === 'string'
      ? message
      : '';
  const time = Number(textAt(json, '__REALTIME_TIMESTAMP')) / 1000;
  return {
    text: withoutColours(text),
    time,
    host: textAt(json, '_HOSTNAME'),
    program: textAt(json, 'SYSLOG_IDENTIFIER'),
    pid: textAt(json, '_PID'),
    unit: textAt(json, '_SYSTEMD_UNIT'),
    priority: countAt(json, 'PRIORITY'),
  };
}

/** Undefined if it is not JSON. */
export function parsed(text: string): unknown {
  // A line that was cut off is common, and an exception is slow.
  if (!text.trimEnd().endsWith('}')) return undefined;
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
