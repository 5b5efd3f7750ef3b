/** A server tells its start only in its metrics, and only if their format for Prometheus is enabled. */
import { optional } from '../../base/errors.js';
import type { LookOptions } from '../model.js';
import { parseMetricsPage } from '../probing/prometheus.js';
import type { Api } from './api.js';
import type { Server, Survey } from './survey.js';

/** Adds the start of each server that tells it, if the look asks for that. */
export async function withStartTimes(survey: Survey, api: Api, { asksStart, signal }: LookOptions): Promise<Survey> {
  if (!asksStart) return survey;
  const withStart = async (server: Server): Promise<Server> => {
    const startedMs = server.own && (await startOf(api, server.own.url, signal));
    return startedMs ? { ...server, startedMs } : server;
  };
  return { ...survey, servers: await Promise.all(survey.servers.map(withStart)) };
}

/** The start of a server's process, in Unix milliseconds. */
export async function startOf(api: Api, url: string, signal?: AbortSignal): Promise<number | undefined> {
  // A standby of Vault redirects to the active server, which has another start.
  const path = `${api.product.metricsPath}?format=prometheus`;
  const page = await optional(api.ask(url, { path, needs: 'no right', accepts: [307], expects: () => true, signal }));
  const seconds = parseMetricsPage(page?.text ?? '').total('process_start_time_seconds');
  return seconds ? Math.round(seconds * 1000) : undefined;
}
