/** A server tells its start only in its metrics, and only if their format for Prometheus is enabled. */
import { optional } from '../../base/errors.js';
import type { LookOptions } from '../model.js';
import type { Api } from './api.js';
import type { Server, Survey } from './survey.js';

/** Adds the start of each server that tells it, if the look asks for that. */
export async function withStartTimes(survey: Survey, api: Api, { asksStart, signal }: LookOptions): Promise<Survey> {
  if (!asksStart) return survey;
  // A standby of Vault redirects to the active server, which has another start.
  const path = `${api.product.metricsPath}?format=prometheus`;
  const call = { path, needs: 'no right', accepts: [307], expects: () => true, signal };
  const withStart = async (server: Server): Promise<Server> => {
    const page = server.own && (await optional(api.ask(server.own.url, call)));
    const seconds = Number(/^process_start_time_seconds (\S+)$/m.exec(page?.text ?? '')?.[1]);
    return seconds > 0 ? { ...server, startedMs: Math.round(seconds * 1000) } : server;
  };
  return { ...survey, servers: await Promise.all(survey.servers.map(withStart)) };
}
