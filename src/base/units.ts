import { formatDuration } from './words.js';

/** `0.4ms`, `3.1ms`, `41ms`. */
export function formatLatency(ms: number): string {
  return ms < 9.95 ? `${ms.toFixed(1)}ms` : formatDuration(ms);
}

/** `22%`; may exceed 100%. */
export function formatShare(share: number): string {
  return `${Math.round(share * 100)}%`;
}

/** `+3.1ms`, `-2.0s`. */
export function formatOffset(ms: number): string {
  return `${ms < 0 ? '-' : '+'}${formatLatency(Math.abs(ms))}`;
}

/** `1,2,3`, or `-` for none. */
export function formatIds(ids: readonly number[]): string {
  return ids.length === 0 ? '-' : ids.join(',');
}

/** A value that may be unknown. */
export function orUnknown<Value>(value: Value | null | undefined, format: (value: Value) => string = String): string {
  return value === null || value === undefined ? '?' : format(value);
}

/** `2026-03-01 09:30:00Z`, from ISO 8601. */
export function formatTime(iso: string): string {
  return iso.replace('T', ' ').replace(/\.\d+/, '');
}

/** A timestamp in ISO 8601; null for 0, which the protocol uses for "not set". */
export function isoTime(ms: number | undefined): string | null {
  return ms ? new Date(ms).toISOString() : null;
}
