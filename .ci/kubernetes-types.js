#!/usr/bin/env node
// Writes src/kubernetes/type-table.ts from the Go modules of Kubernetes. Needs Go.
// Numbers and types come from each generated.proto. Names in JSON, and what JSON omits, come from the struct tags.
// Usage: .ci/kubernetes-types.js VERSION      such as 0.38.0 for Kubernetes 1.38
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';

const [version] = process.argv.slice(2);
assert.match(version ?? '', /^0\.\d+\.\d+$/, 'give the version of the modules, such as 0.38.0');

const modules = ['k8s.io/api', 'k8s.io/apimachinery', 'k8s.io/kube-aggregator'];
/** src/kubernetes/protobuf.ts decodes these itself. The others after `bytes` have their own form in JSON. */
const builtIn = new Set([
  ...['string', 'bool', 'int32', 'int64', 'bytes'],
  ...['Time', 'MicroTime', 'Quantity', 'IntOrString', 'RawExtension', 'FieldsV1'],
]);

/** By full name in protobuf. */
const messages = new Map(modules.flatMap(messagesOf));
const lines = new Map();
for (const [name, { fields }] of messages) {
  const isKind = fields.some(({ type, json }) => json === 'metadata' && type.endsWith('.ObjectMeta'));
  if (isKind && !name.includes('apimachinery')) addType(name);
}

writeFileSync(
  join(import.meta.dirname, '../src/kubernetes/type-table.ts'),
  `// Written by .ci/kubernetes-types.js from ${modules.join(', ')} v${version}.
// Those modules are Copyright The Kubernetes Authors, under the Apache License 2.0.

export const tableVersion = '1.${version.split('.')[1]}';

/** protobuf.ts describes the format. */
export const typeTable: string = \`
${[...lines.values()].sort().join('\n')}
\`;
`,
);

function messagesOf(module) {
  const download = ['mod', 'download', '-json', `${module}@v${version}`];
  const { Dir } = JSON.parse(execFileSync('go', download, { cwd: tmpdir(), encoding: 'utf8' }));
  return globSync(`${Dir}/**/generated.proto`).flatMap((file) => {
    const folder = dirname(file);
    const read = (path) => readFileSync(path, 'utf8').replace(/^\s*\/\/.*\n/gm, '');
    const sources = (path) =>
      globSync(`${path}/*.go`)
        .filter((name) => !/(_test|\.pb)\.go$/.test(name))
        .map(read)
        .join('');
    const [proto, go] = [read(file), sources(folder)];
    const scope = /^package (.*);/m.exec(proto)[1];
    const apiVersion = [/\bGroupName\s+= "(.*)"/.exec(go)?.[1], basename(folder)].filter(Boolean).join('/');
    return [...proto.matchAll(/^message (\w+) \{\n(.*?)^\}/gms)].map(([, name, body]) => {
      // An older version may declare a type as that of v1.
      const declaring = go.includes(`\ntype ${name} v1.`) ? sources(`${folder}/../v1`) : go;
      const struct = new RegExp(`^type ${name} struct \\{\n(.*?)^\\}`, 'ms').exec(declaring)?.[1] ?? '';
      const hasOwnJson = new RegExp(`\\b${name}\\) MarshalJSON\\(`).test(go);
      const isList = go.includes(`\ntype ${name} []string\n`);
      return [`.${scope}.${name}`, { name, apiVersion, hasOwnJson, isList, fields: fieldsOf(body, struct, scope) }];
    });
  });
}

function fieldsOf(body, struct, scope) {
  const declared = /^\s*(?:(optional|repeated) (\S+)|map<\w+, (\S+)>) \w+ = (\d+);/gm;
  return [...body.matchAll(declared)].map(([, label, single, type = single, number]) => {
    const line = struct.split('\n').find((one) => new RegExp(`protobuf:"\\w+,${number}[,"]`).test(one)) ?? '';
    const [json, ...options] = /json:"([^"]*)"/.exec(line)?.[1].split(',') ?? [];
    const shape = { optional: '', repeated: '[]' }[label] ?? '{}';
    const isPointer = /\s\*[\w.]+\s+`/.test(line);
    return { number, json, options, shape, isPointer, type: /^[A-Z]/.test(type) ? `.${scope}.${type}` : type };
  });
}

/** Adds a type and those of its fields. Returns its name in the table. */
function addType(fullName) {
  const short = fullName.split('.').at(-1);
  if (builtIn.has(short) && (fullName === short || fullName.includes('apimachinery'))) return short;
  const { name, apiVersion, hasOwnJson, isList, fields } =
    messages.get(fullName) ?? assert.fail(`${fullName} is unknown`);
  if (isList) return 'Strings';
  const id = `${apiVersion}.${name}`;
  if (lines.has(id)) return id;
  assert(!hasOwnJson, `${id} has its own JSON: decode it in protobuf.ts`);
  lines.set(id, '');
  const texts = fields.map(({ number, json, options, shape, isPointer, type }) => {
    assert(json !== undefined, `field ${number} of ${id} has no struct tag`);
    const known = addType(type);
    const mayBeNil = shape !== '' || isPointer || type === 'bytes';
    const isOptional = options.includes('omitzero') || options.includes('omitempty');
    const omitsZero = options.includes('omitzero') || (isOptional && !type.startsWith('.'));
    const mark = omitsZero && !isPointer && shape === '' ? '?' : mayBeNil && !isOptional && json !== '' ? '!' : '';
    return `${number}:${json}${mark}:${shape}${known.startsWith(`${apiVersion}.`) ? known.slice(apiVersion.length) : known}`;
  });
  lines.set(id, [id, ...texts].join(' '));
  return id;
}
