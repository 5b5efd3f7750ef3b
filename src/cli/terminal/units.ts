/** `41ms`, `12.3s`, `12m04s`, `3h05m`, `3d4h`. */
export function formatDuration(ms: number): string {
  if (ms < 1) return `${ms.toFixed(1)}ms`;
  if (ms < 1000) return `${Math.round(ms)}ms`;
  const seconds = ms / 1000;
  if (seconds < 59.95) return `${seconds.toFixed(1)}s`;
  const whole = Math.round(seconds);
  const minutes = Math.floor(whole / 60);
  if (minutes < 60) return `${minutes}m${pad(whole % 60)}s`;
  const hours = Math.floor(minutes / 60);
  if (hours < 24) return `${hours}h${pad(minutes % 60)}m`;
  return `${Math.floor(hours / 24)}d${hours % 24}h`;
}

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

function pad(value: number): string {
  return String(value).padStart(2, '0');
}

/** `2026-03-01 09:30:00Z`, from ISO 8601. */
export function formatTime(iso: string): string {
  return iso.replace('T', ' ').replace(/\.\d+/, '');
}

/** A timestamp in ISO 8601; null for 0, which the protocol uses for "not set". */
export function isoTime(ms: number | undefined): string | null {
  return ms ? new Date(ms).toISOString() : null;
}
