/** Changes a file of contexts, and keeps its comments, order, line ends, owner and mode. */
import { constants, existsSync, rmSync } from 'node:fs';
import { access, mkdir, realpath, stat, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type Document, isMap, isNode, isScalar, parseAllDocuments, parseDocument, visit, type YAMLMap } from 'yaml';
import { codeOf, RaftctlError, usageError } from '../../base/errors.js';
import { retry } from '../../base/poll.js';
import { shellWord } from '../../base/shell-word.js';
import { readInputFile } from '../../input/read-input.js';
import { isMapping, needsQuotes, yamlBytesMax } from '../../input/yaml-file.js';
import { endings, onFatalSignal } from '../../output/interrupted.js';
import { cannotWrite, type WrittenFile, writeWholeFile } from '../../output/write-file.js';

/** Every scalar stays as it was written. */
const parseOptions = { schema: 'failsafe', customTags: ['null' as const], uniqueKeys: false };
const lockPace = { intervalMs: 20, timeoutMs: 10_000 };

/**
 * Replaces the file atomically, or creates it. Through a symbolic link, it replaces the target.
 * @param change runs while no other command can change the file, and must first check that it is valid
 * @throws RaftctlError E_USAGE or E_DISK if it cannot be written; E_CONFLICT if it stays locked
 */
export async function editConfig<Result>(
  file: string,
  change: (config: Document) => Promise<Result>,
): Promise<{ result: Result; written: WrittenFile[] }> {
  const path = existsSync(file) ? await realpath(file) : file;
  if (existsSync(path) && !(await stat(path)).isFile()) throw usageError(`${file} is not a regular file`);
  await mkdir(dirname(path), { recursive: true, mode: 0o700 }).catch(cannotWrite(file));
  using _ = await lock(path);
  const old = existsSync(path) ? await stat(path) : undefined;
  const text = old ? String(await readInputFile(path, { bytesMax: yamlBytesMax })) : '';
  const documents = documentsOf(text.replace(/^\ufeff/, '').replace(/\r\n?/g, '\n'));
  const config = documents.find(({ contents }) => isMap(contents)) ?? documents[0]!;
  const before = JSON.stringify(config);
  const result = await change(config);
  if (JSON.stringify(config) === before) return { result, written: [] };
  // A rename would also replace a read-only file.
  if (old) await access(path, constants.W_OK).catch(cannotWrite(file));
  const written = await writeWholeFile(path, 0o600, async (partial) => {
    await partial.writeFile(textLike(text, documents));
    if (old) await partial.chown(old.uid, old.gid).then(() => partial.chmod(old.mode));
  });
  return { result, written: [written] };
}

/** Without it, one of two concurrent changes would be lost. */
async function lock(path: string): Promise<Disposable> {
  const file = `${path}.lock`;
  const isHeld = (thrown: unknown) => codeOf(thrown) === 'EEXIST';
  await retry(() => writeFile(file, '', { flag: 'wx' }), lockPace, isHeld).catch((thrown: unknown) => {
    if (!isHeld(thrown)) cannotWrite(path)(thrown);
    const hint = `if none is running: rm ${shellWord(file)}`;
    throw new RaftctlError('E_CONFLICT', `another command is changing ${path}`, { hint });
  });
  const unlock = () => rmSync(file, { force: true });
  process.once('exit', unlock);
  const removeHandler = onFatalSignal((signal) => {
    // The handler of `writeWholeFile` must run too.
    if (process.listenerCount(signal) === 0) process.exit(endings[signal]);
  });
  return {
    [Symbol.dispose]() {
      removeHandler();
      process.off('exit', unlock);
      unlock();
    },
  };
}

/** Templates leave empty documents around their `---`. A file with only comments has no document. */
function documentsOf(text: string): Document[] {
  const documents = parseAllDocuments(text, parseOptions);
  return documents.length > 0 ? documents : [parseDocument(text, parseOptions)];
}

/** Uses the byte order mark, the indentation and the line ends of the old text. */
function textLike(old: string, documents: readonly Document[]): string {
  const indent = Math.min(...(old.match(/^ +(?=[^\s#])/gm) ?? ['  ']).map(({ length }) => length));
  const options = { indent, lineWidth: 0, flowCollectionPadding: false };
  const text = documents.map((document) => document.toString(options)).join('');
  return (old.startsWith('\ufeff') ? '\ufeff' : '') + text.replaceAll('\n', /\r\n?|\n/.exec(old)?.[0] ?? '\n');
}

/** Adds a context, or gives it exactly these fields. A field that stays keeps its place and its comments. */
export function setContext(config: Document, name: string, fields: Readonly<Record<string, unknown>>): void {
  const contexts = mapAt(config, topOf(config), 'contexts');
  setFields(config, mapAt(config, contexts, name), fields);
}

export function setCurrent(config: Document, name: string): void {
  const top = topOf(config);
  setValue(config, top, 'currentContext', name);
}

/** Also removes `currentContext` if that names it. */
export function removeContext(config: Document, name: string): void {
  const top = topOf(config);
  removeField(mapAt(config, top, 'contexts'), name);
  if (top.get('currentContext') === name) removeField(top, 'currentContext');
}

function topOf(config: Document): YAMLMap {
  const top = isMap(config.contents) ? config.contents : replacing(config.contents, config.createNode({}));
  config.contents = top;
  return inBlockStyleIfEmpty(top);
}

function mapAt(config: Document, parent: YAMLMap, key: string): YAMLMap {
  const old = parent.get(key, true);
  if (isMap(old)) return inBlockStyleIfEmpty(old);
  const map = replacing(old, config.createNode({}));
  parent.set(old ? key : nodeOf(config, key), map);
  return map;
}

/** An empty mapping is written as `{}`, but must not stay on one line when it is filled again. */
function inBlockStyleIfEmpty(map: YAMLMap): YAMLMap {
  if (map.items.length === 0) map.flow = false;
  return map;
}

function setFields(config: Document, map: YAMLMap, fields: Readonly<Record<string, unknown>>): void {
  for (const key of Object.keys(map.toJSON())) if (!Object.hasOwn(fields, key)) removeField(map, key);
  for (const [key, value] of Object.entries(fields)) {
    if (isMapping(value)) setFields(config, mapAt(config, map, key), value);
    else setValue(config, map, key, value);
  }
}

function setValue(config: Document, map: YAMLMap, key: string, value: unknown): void {
  const old = map.get(key, true);
  if (JSON.stringify(old) !== JSON.stringify(value)) map.set(key, replacing(old, nodeOf(config, value)));
}

function nodeOf(config: Document, value: unknown) {
  const node = config.createNode(value, { flow: true });
  visit(node, {
    Scalar(_, scalar) {
      if (needsQuotes(String(scalar.value))) scalar.type = 'QUOTE_DOUBLE';
    },
  });
  return node;
}

/** Gives a node the comments of the one that it replaces. */
function replacing<Replacement extends object>(old: unknown, node: Replacement): Replacement {
  return isNode(old) ? Object.assign(node, { comment: old.comment, commentBefore: old.commentBefore }) : node;
}

/** The comments inside a field go with it. Those above it stay, because they may be about something else. */
function removeField(map: YAMLMap, name: string): void {
  const at = map.items.findIndex(({ key }) => isScalar(key) && key.value === name);
  const [{ key } = {}] = map.items.splice(at, 1);
  if (!isNode(key) || !key.commentBefore) return;
  const next = map.items[at]?.key;
  if (isNode(next))
    next.commentBefore = `${key.commentBefore.trimEnd()}\n${next.commentBefore?.replace(/^/, '\n') ?? ''}`;
  else map.comment = [key.commentBefore.trimEnd(), map.comment].filter(Boolean).join('\n');
}
