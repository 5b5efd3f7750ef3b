import ts from 'typescript';
import { areaOf, lists } from './import-table.js';
import { isHandWritten, parse, type SourceTree } from './source-tree.js';

/** Rules for code. Each rule returns one line per violation: `file:line message`. */

/** Uses of globals that the file's area forbids, and of `async` in a synchronous area. */
export function forbiddenGlobals(tree: SourceTree): string[] {
  return eachFile(tree, (source, report) => {
    const area = areaOf(source.fileName);
    if (area?.forbids === undefined) return;
    walk(source, (node) => {
      const name = globalName(node);
      if (name !== undefined && lists(area.forbids, name) && !declaredNames(source).has(name))
        report(node, `${area.path} must not use ${name}`);
      if (lists(area.forbids, 'Promise') && isAsynchronous(node))
        report(node, `${area.path} must not use async and await`);
    });
  });
}

function isAsynchronous(node: ts.Node): boolean {
  return node.kind === ts.SyntaxKind.AsyncKeyword || ts.isAwaitExpression(node);
}

/** The name that a syntax node may read from the global scope: an identifier, or `Math.random`. */
function globalName(node: ts.Node): string | undefined {
  if (ts.isPropertyAccessExpression(node) && node.name.text === 'random' && node.getText() === 'Math.random')
    return 'Math.random';
  if (!ts.isIdentifier(node)) return undefined;
  const { parent } = node;
  // Only `new Date()` and `Date.now()` read the clock.
  if (
    node.text === 'Date' &&
    !/^(new Date\(\)|new Date$|Date\.now|Date\(|Date$)/.test(ts.isTypeNode(parent) ? '' : parent.getText())
  )
    return undefined;
  const isMember =
    (ts.isPropertyAccessExpression(parent) && parent.name === node) ||
    (ts.isQualifiedName(parent) && parent.right === node) ||
    ((ts.isPropertyAssignment(parent) ||
      ts.isPropertySignature(parent) ||
      ts.isPropertyDeclaration(parent) ||
      ts.isMethodDeclaration(parent) ||
      ts.isMethodSignature(parent)) &&
      parent.name === node);
  return isMember ? undefined : node.text;
}

/** Names that the file declares. They shadow globals. */
function declaredNames(source: ts.SourceFile): Set<string> {
  const names = new Set<string>();
  walk(source, (node) => {
    const declares =
      ts.isVariableDeclaration(node) ||
      ts.isParameter(node) ||
      ts.isFunctionDeclaration(node) ||
      ts.isClassDeclaration(node) ||
      ts.isBindingElement(node) ||
      ts.isImportSpecifier(node);
    if (declares && node.name && ts.isIdentifier(node.name)) names.add(node.name.text);
  });
  return names;
}

/** The files that may use a private interface, each with its reason. */
const privateInterfaceFiles: Readonly<Record<string, string>> = {
  'src/daemon/fast-calls.ts': 'only a flag of V8 keeps it from aborting a node, in rare garbage collections',
  'src/server/connections/read-pacer.ts': 'Node has no public way to pause a socket that HTTP/2 reads',
  'src/server/connections/http2-streams.ts':
    'grpc-js hides its HTTP/2 server, has no option for its flow control, and crashes on a stream that is reset early',
};

const privateAccess = [
  /\bsession\.(close|destroy) = /,
  /\bReflect\.(get|set|ownKeys|defineProperty|deleteProperty)\b/,
  /\bObject\.(getOwnProperty\w+|setPrototypeOf|definePropert(y|ies))\b/,
  /[\w)?](\.|\[')_[a-zA-Z]\w*/,
  /\.prototype\.\w+ = /,
  /\.get[A-Z]\w* = /,
  /\bas object as\b/,
  /\b(setFlagsFromString|process\.binding|cachedData)\b/,
  /from '[^.'][^']*\/(build|dist|lib|src)\/[^']*'/,
];

/** Access to private parts of Node or of a library, and exceptions that no file needs. */
export function privateInterfaces(tree: SourceTree, allowed = privateInterfaceFiles): string[] {
  const files = [...tree.keys()].filter((file) => /^(src|commands|bin)\//.test(file) && isHandWritten(file));
  return [...new Set([...files, ...Object.keys(allowed)])].flatMap((file) => {
    const uses = privateAccess.flatMap((pattern) => pattern.exec(tree.get(file) ?? '')?.[0] ?? []);
    if (file in allowed) return uses.length > 0 ? [] : [`${file} needs no exception`];
    return uses.map((use) => `${file} uses a private interface: ${use}`);
  });
}

/** Files that may call `Date.now()`, each with its reason. Others use `performance.now()`, which is monotonic. */
export const wallClockFiles: Readonly<Record<string, string>> = {
  'src/cli/status/period.ts': 'events since a time of day',
  'src/cli/recovery/plan-command.ts': 'two plans must not have the same second',
  'commands/top.ts': 'incidents have a time of day',
  'commands/certs/check.ts': 'validity of a certificate',
  'commands/history.ts': 'how long the current leader has led',
  'src/operations/members/joint/change-status.ts': 'age of a recorded change',
  'commands/snapshot/save.ts': 'the name of a backup has its date',
  'src/operations/backup/backup-folder.ts': 'age of a backup',
  'src/operations/backup/rotation.ts': 'age of a leftover, and backups with a future date',
  'src/operations/drill/private-folder.ts': 'age of a leftover',
  'src/clusters/access/credential-files.ts': 'validity of a certificate',
  'src/client/library/client.ts': 'validity of a certificate',
  'src/client/routing/connection.ts': 'gRPC takes deadlines by the wall clock',
  'src/rpc/download.ts': 'gRPC takes deadlines by the wall clock',
  'src/client/cluster-view.ts': 'notices that a clock has jumped during a watch',
  'src/client/routing/survey.ts': 'how far the clocks of nodes are apart',
  'src/server/calls/call.ts': 'gRPC gives deadlines by the wall clock',
  'src/daemon/peers.ts': 'gRPC takes deadlines by the wall clock',
  'src/daemon/daemon.ts': 'tells other nodes the time',
  'src/daemon/tls-files.ts': 'validity of a certificate',
  'src/server/etcd/gateway/gateway.ts': 'gRPC gives deadlines by the wall clock',
  'src/clusters/etcd/channel.ts': 'gRPC takes deadlines on the wall clock',
  'src/clusters/etcd/cluster.ts': 'certificates have dates, and etcd reports when it started',
  'src/clusters/hashicorp/observe.ts': 'validity of a certificate',
  'src/clusters/etcd/meter.ts': 'etcd reports when it started',
  'src/clusters/hashicorp/meter.ts': 'a server reports when it started',
  'src/clusters/vault/cluster.ts': 'Vault reports since when it is active',
  'src/clusters/raftctl/meter.ts': 'events have dates',
  'commands/watch.ts': 'events have dates',
};

/** Calls of `Date.now()` in other files, and listed files without one. */
export function wallClockReads(tree: SourceTree, allowed: Readonly<Record<string, string>> = wallClockFiles): string[] {
  const readers = [...tree].flatMap(([file, text]) =>
    /^(src|commands)\//.test(file) && isHandWritten(file) && text.includes('Date.now()') ? [file] : [],
  );
  return [
    ...readers.filter((file) => !(file in allowed)).map((file) => `${file} follows the wall clock`),
    ...Object.keys(allowed)
      .filter((file) => !readers.includes(file))
      .map((file) => `${file} does not read the wall clock`),
  ];
}

/** Tests that read a real clock or the memory, each with the reason why no assertion depends on the figure. */
export const measuringTests: Readonly<Record<string, string>> = {
  'test/cli/lost-region.test.ts': 'a fake node reports the age of a link',
  'test/clusters/etcd/changes.long.test.ts': 'the longest pause between writes is only printed',
  'test/tidy.test.ts': 'it plants violations',
};

const memoryOrProcessor = /\b(memoryUsage|cpuUsage|resourceUsage|getHeap\w*Statistics|hrtime|eventLoopUtilization)\b/;
/** An elapsed time, but not a date in the past such as `Date.now() - 3 * dayMs`. Or a reading that is kept in a list. */
const elapsedTime =
  /\b(performance\.now\(\) - [a-z]\w*|Date\.now\(\) - (start|beg[aiu]n|before))|push\(performance\.now/;

/**
 * No test of the gate asserts a time or a heap size that it has measured: other tests share its machine and its process.
 * Count the work, use a fake clock, or assert the order of events. A figure belongs in a benchmark or a campaign.
 */
export function measurements(tree: SourceTree, allowed: Readonly<Record<string, string>> = measuringTests): string[] {
  return [...tree].flatMap(([file, text]) => {
    if (!/(?<!\.campaign)\.test\.ts$/.test(file)) return [];
    const [use] =
      memoryOrProcessor.exec(text) ?? (/\.useFakeTimers\(/.test(text) ? null : elapsedTime.exec(text)) ?? [];
    if (file in allowed) return use === undefined ? `${file} needs no exception` : [];
    return use === undefined ? [] : `${file} measures time or memory: ${use}`;
  });
}

/** Vitest's imports work on the current test, and the first of several concurrent tests to end leaves none. */
export function sharedTestState(tree: SourceTree): string[] {
  return [...tree].flatMap(([file, text]) => {
    const imported = /^import \{([^}]*)\} from 'vitest'/m.exec(text)?.[1] ?? '';
    const uses =
      /\bonTest(Finished|Failed)\b/.test(imported) ||
      (/\bexpect\b/.test(imported) && /\.(poll|soft|toMatch\w*Snapshot)\(/.test(text));
    const isConcurrent = /^ *(describe|test|it)\.concurrent\b/m.test(text);
    return isConcurrent && uses ? `${file} must take \`expect\` and \`onTestFinished\` from the test's context` : [];
  });
}

type Report = (node: ts.Node, what: string) => void;

function eachFile(tree: SourceTree, look: (source: ts.SourceFile, report: Report) => void): string[] {
  const violations: string[] = [];
  for (const file of tree.keys()) {
    if (!isHandWritten(file)) continue;
    const source = parse(tree, file);
    look(source, (place, what) => {
      violations.push(`${file}:${lineOf(source, place.getStart(source))} ${what}`);
    });
  }
  return violations;
}

function lineOf(source: ts.SourceFile, position: number): number {
  return source.getLineAndCharacterOfPosition(position).line + 1;
}

function walk(node: ts.Node, visit: (node: ts.Node) => void): void {
  visit(node);
  ts.forEachChild(node, (child) => walk(child, visit));
}
