/** The variables that the commands read, and those that they set for the user's programs. */
import { eventVariables, toEventData } from '../../src/cli/status/events.js';
import { toEvent } from '../../src/client/library/records.js';
import { otherKinds } from '../../src/clusters/choosing/kinds.js';
import { HistoryEvent } from '../../src/gen/raftctl/v1/history.js';
import { readSourceTree } from '../tidy/source-tree.js';

/** The variables of flags are listed with their commands. */
export async function variableLines(): Promise<string[]> {
  const sources = [...readSourceTree()].flatMap(([file, text]) => (/^(src|commands|bin)\//.test(file) ? text : []));
  const named = sources.join().match(/(?<=env\[')[A-Z_]+(?='\](?! \|*= ))|(?<=')RAFTCTL_[A-Z_]*[A-Z](?=')/g) ?? [];
  const read = new Set<string>(named);
  // The kinds compose the names of their products' variables, so this notes which ones they ask for.
  const env = new Proxy({}, { get: (_, name) => void read.add(String(name)) });
  for (const kind of otherKinds) {
    kind.fromEnvironment(env);
    await kind.exportedSettings(env);
  }
  const set = Object.keys(eventVariables(toEventData(toEvent(HistoryEvent.create()))));
  return [
    ...[...read].map((name) => `variable ${name}`),
    ...set.map((name) => `variable ${name} is set by watch --exec`),
  ];
}
