/** Takes off what journald, syslog, kubectl, Docker or a container runtime has put around the line of a program. */
import { fieldAt, textAt } from '../base/json-fields.js';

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
  /** The next line continues this one. */
  readonly isPartial?: boolean;
}

const iso = String.raw`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{1,9})?(?:Z|[+-]\d\d:?\d\d)`;
const clock = String.raw`\d\d:\d\d:\d\d(?:\.\d{1,9})?`;
/** `journalctl` as `short`, `short-precise`, `short-iso` and `short-full`, and syslog. */
const journal = new RegExp(
  String.raw`^(?:([A-Z][a-z]{2} [ \d]\d ${clock}|${iso})|[A-Z][a-z]{2} (\d{4}-\d\d-\d\d ${clock}) (\S{1,6})) (\S{1,253}) ([^\s[]{1,64})\[(\d{1,10})\]: ?`,
);
/** `kubectl logs --prefix`, and `docker compose logs`. */
const prefix = /^(?:\[pod\/([^/\]]{1,253})\/[^\]]{1,63}\]|([\w.-]{1,63}) {1,40}\|) /;
/** The timestamps of `kubectl logs`, and the files of a container runtime. HashiCorp's own lines have a level after the time. */
const runtime = new RegExp(String.raw`^(${iso}) (?:std(?:out|err) ([FP]) |(?!\[[A-Z]{4,5}\] ))`);

export function unwrap(raw: string): Line {
  if (raw.startsWith('{')) return raw.startsWith('{"level":"') ? { text: raw } : unwrapJson(raw);
  const logged = journal.exec(raw);
  if (logged !== null) {
    const [head, short, full, zone, host, program, pid] = logged;
    return { text: raw.slice(head.length), time: short ?? `${full}${zone === 'UTC' ? 'Z' : ''}`, host, program, pid };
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
    return { text: log.trimEnd(), time: textAt(json, 'time'), isPartial: !log.endsWith('\n') };
  if (message === undefined) return { text: raw, json };
  // journald gives the bytes of a message that has control characters.
  const text = Array.isArray(message)
    ? Buffer.from(message.map(Number)).toString()
    : typeof message === 'string'
      ? message
      : '';
  const time = Number(textAt(json, '__REALTIME_TIMESTAMP')) / 1000;
  return {
    text,
    time,
    host: textAt(json, '_HOSTNAME'),
    program: textAt(json, 'SYSLOG_IDENTIFIER'),
    pid: textAt(json, '_PID'),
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
