import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { create, createFileRegistry, fromBinary } from '@bufbuild/protobuf';
import { type FileDescriptorProto, FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { credentials, status } from '@grpc/grpc-js';
import { afterEach, expect, test } from 'vitest';
import {
  ServerReflectionClient,
  type ServerReflectionRequest,
  type ServerReflectionResponse,
} from '../../../src/gen/grpc/reflection/v1/reflection.js';
import { addReflection } from '../../../src/server/raftctl/reflection.js';
import { ControlServer } from '../control-server.js';
import { FakeNode } from '../fake-node.js';

type Question = ServerReflectionRequest['messageRequest'];
type Answer = ServerReflectionResponse['messageResponse'];

let control: ControlServer;
afterEach(() => control.stop());

/** Puts questions to the reflection service, one after the other. */
async function ask(...questions: Question[]): Promise<Answer[]> {
  const client = new ServerReflectionClient(`127.0.0.1:${control.port}`, credentials.createInsecure());
  const stream = client.serverReflectionInfo();
  for (const messageRequest of questions) stream.write({ host: '', messageRequest });
  stream.end();
  const answers: Answer[] = [];
  try {
    for await (const { messageResponse } of stream) answers.push(messageResponse);
  } finally {
    client.close();
  }
  return answers;
}

const listServices: Question = { $case: 'listServices', value: '*' };
const symbol = (value: string): Question => ({ $case: 'fileContainingSymbol', value });

function filesOf(answer: Answer): FileDescriptorProto[] {
  const files = answer?.$case === 'fileDescriptorResponse' ? answer.value.fileDescriptorProto : [];
  return files.map((bytes) => fromBinary(FileDescriptorProtoSchema, bytes));
}

test('a client that knows nothing can list the services and link one with all that it needs', async () => {
  control = await ControlServer.start(new FakeNode(), {}, addReflection);
  const [services, files, node] = await ask(
    listServices,
    symbol('raftctl.v1.ClusterService'),
    symbol('raftctl.v1.NodeService'),
  );
  const names = services?.$case === 'listServicesResponse' ? services.value.service.map(({ name }) => name) : [];
  expect(names).toEqual(expect.arrayContaining(['raftctl.v1.KvService', 'etcdserverpb.KV', 'grpc.health.v1.Health']));
  expect(names).not.toContain('raftctl.v1.TransportService');

  const found = filesOf(files);
  const reserved = found.flatMap(({ messageType }) => messageType.flatMap(({ reservedRange }) => reservedRange));
  expect(reserved.filter(({ start, end }) => end <= start)).toEqual([]);
  const nested = filesOf(node).flatMap(({ messageType }) => messageType.flatMap(({ nestedType }) => nestedType));
  expect(nested.filter(({ options }) => options?.mapEntry).map(({ name }) => name)).toContain('SettingsEntry');
  const file = inOrder(found, 'raftctl/v1/cluster.proto');
  const registry = createFileRegistry(create(FileDescriptorSetSchema, { file }));
  const getStatus = registry.getService('raftctl.v1.ClusterService')?.method['getStatus'];
  const nodeStatus = getStatus?.output.field['status']?.message;
  expect(nodeStatus?.field['hardState']?.message?.typeName).toBe('raft.v1.HardState');
});

test('a file is found by its name, and by the name of a type or a member', async () => {
  control = await ControlServer.start(new FakeNode(), {}, addReflection);
  const names = ['KV.Put', 'PutRequest', 'PutRequest.key', 'RangeRequest.SortOrder', 'RangeRequest.SortOrder.ASCEND'];
  const file = 'etcdserverpb/etcd.proto';
  const answers = await ask(
    { $case: 'fileByFilename', value: file },
    ...names.map((name) => symbol(`etcdserverpb.${name}`)),
  );
  expect(answers.map((answer) => filesOf(answer)[0]?.name)).toEqual(Array(names.length + 1).fill(file));
});

test('a question without an answer gets an error, and the stream goes on', async () => {
  control = await ControlServer.start(new FakeNode(), {}, addReflection);
  const answers = await ask(
    symbol('etcdserverpb.KV.Missing'),
    symbol(''),
    { $case: 'fileByFilename', value: 'missing.proto' },
    { $case: 'allExtensionNumbersOfType', value: 'etcdserverpb.PutRequest' },
    undefined,
  );
  const codes = [...Array(4).fill(status.NOT_FOUND), status.UNIMPLEMENTED];
  expect(answers).toMatchObject(codes.map((errorCode) => ({ value: { errorCode } })));
});

test.each(['grpc-v1', 'grpc-v1alpha'])('buf curl calls a method with the schema from %s', async (version) => {
  control = await ControlServer.start(new FakeNode(), {}, addReflection);
  const buf = join(import.meta.dirname, '../../../node_modules/.bin/buf');
  const flags = ['--protocol=grpc', '--http2-prior-knowledge', `--reflect-protocol=${version}`];
  const url = `http://127.0.0.1:${control.port}/raftctl.v1.ClusterService/GetStatus`;
  const { stdout } = await promisify(execFile)(buf, ['curl', ...flags, url]);
  expect(JSON.parse(stdout)).toMatchObject({ status: { id: '1' } });
});

test('a large request is refused, because the response would repeat it', async () => {
  control = await ControlServer.start(new FakeNode(), {}, addReflection);
  const refused = ask(symbol('h'.repeat(2000)));
  await expect(refused).rejects.toMatchObject({ code: status.INVALID_ARGUMENT });
});

test('reflection is off by default', async () => {
  control = await ControlServer.start(new FakeNode());
  await expect(ask(listServices)).rejects.toMatchObject({ code: status.UNIMPLEMENTED });
});

/** A file after those that it imports. */
function inOrder(files: readonly FileDescriptorProto[], name: string): FileDescriptorProto[] {
  const file = files.find((each) => each.name === name);
  if (file === undefined) throw new Error(`the response lacks ${name}`);
  return [...new Set(file.dependency.flatMap((imported) => inOrder(files, imported))), file];
}
