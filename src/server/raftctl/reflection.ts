import { readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { Duplex } from 'node:stream';
import { fromBinary, toBinary } from '@bufbuild/protobuf';
import { type DescriptorProto, type FileDescriptorProto, FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import type { MethodDefinition, ServiceDefinition, UntypedServiceImplementation } from '@grpc/grpc-js';
import {
  type EnumTypeDefinition,
  loadSync,
  type MessageTypeDefinition,
  type PackageDefinition,
} from '@grpc/proto-loader';
import { ReflectionService } from '@grpc/reflection';
import type { MessageInput } from '../../wire/index.js';
import type { Dispatcher } from '../calls/dispatcher.js';
import { watch } from '../calls/handler.js';
import { serveRequests } from '../calls/request-stream.js';

/** Enough for the name of a symbol or file. Each response repeats its request, so large ones would fill the memory. */
const requestBytesMax = 1024;

/** Registers gRPC reflection, from the proto files of the package. */
export function addReflection(dispatcher: Dispatcher): void {
  const root = join(dirname(createRequire(import.meta.url).resolve('raftctl/package.json')), 'proto');
  const files = readdirSync(join(root, 'raftctl/v1')).map((name) => `raftctl/v1/${name}`);
  const definition = loadSync([...files, 'etcdserverpb/etcd.proto', 'grpc/health/v1/health.proto'], {
    includeDirs: [root],
    keepCase: true,
  });
  const services = Object.keys(definition).filter((name) => name !== 'raftctl.v1.TransportService');
  new ReflectionService(withLinkedDescriptors(definition), { services }).addToServer({
    addService(service: ServiceDefinition, implementation: UntypedServiceImplementation) {
      for (const [name, method] of Object.entries(service)) {
        const handler = toHandler(method, implementation[name] as (stream: unknown) => void);
        dispatcher.add({ method }, { method: handler });
      }
    },
  });
}

/** The library ignores back-pressure. So it writes each response to a stand-in stream, and the handler sends it. */
function toHandler(method: MethodDefinition<unknown, unknown>, handle: (stream: Duplex) => void) {
  const decode = (input: MessageInput) => {
    if (Buffer.isBuffer(input) && input.length <= requestBytesMax) return method.requestDeserialize(input);
    throw new Error(`it is larger than ${requestBytesMax} bytes`);
  };
  const answer = (request: unknown) =>
    new Promise((resolve) => {
      const stream = new Duplex({ objectMode: true, read() {}, write: resolve });
      handle(stream);
      stream.emit('data', request);
    });
  return watch<unknown, unknown>((_, call) =>
    serveRequests(call, decode, async (request) => call.send(await answer(request))),
  );
}

/** Repairs the loader's file descriptors. They lack imports and full type names, so clients cannot link them. */
export function withLinkedDescriptors(definition: PackageDefinition): PackageDefinition {
  const files = new Map<string, FileDescriptorProto>();
  for (const bytes of Object.values(definition).flatMap(encodedFiles)) {
    const file = fromBinary(FileDescriptorProtoSchema, bytes);
    files.set(file.name, file);
  }
  for (const file of files.values()) file.messageType.forEach(nameMapEntries);
  const fileOfType = new Map([...files.values()].flatMap((file) => typeNames(file).map((name) => [name, file.name])));
  for (const file of files.values()) link(file, fileOfType);
  const linked = [...files.values()].map((file) => Buffer.from(toBinary(FileDescriptorProtoSchema, file)));
  return Object.fromEntries(
    Object.entries(definition).map(([symbol, described]) => [
      symbol,
      isType(described) ? { ...described, fileDescriptorProtos: linked } : described,
    ]),
  );
}

type Described = PackageDefinition[string];

function isType(described: Described): described is MessageTypeDefinition<object, object> | EnumTypeDefinition {
  return Array.isArray(described.fileDescriptorProtos);
}

function encodedFiles(described: Described): Buffer[] {
  return isType(described) ? described.fileDescriptorProtos : [];
}

/** The entry of a map `settings` must be named `SettingsEntry`. The loader names it `Settings`. */
function nameMapEntries({ field, nestedType }: DescriptorProto): void {
  for (const nested of nestedType) {
    nameMapEntries(nested);
    const map = nested.options?.mapEntry ? field.find(({ typeName }) => typeName === nested.name) : undefined;
    if (map === undefined) continue;
    nested.name = `${map.name.replace(/(?:^|_)(.)/g, (_, letter: string) => letter.toUpperCase())}Entry`;
    map.typeName = nested.name;
  }
}

/** Full names of the types of a file, each with its leading dot. */
function typeNames(file: FileDescriptorProto): string[] {
  const scope = `.${file.package}`;
  return [...file.enumType.map(({ name }) => `${scope}.${name}`), ...messageNames(scope, file.messageType)];
}

function messageNames(scope: string, messages: readonly DescriptorProto[]): string[] {
  return messages.flatMap(({ name, nestedType, enumType }) => {
    const inner = `${scope}.${name}`;
    return [inner, ...enumType.map((nested) => `${inner}.${nested.name}`), ...messageNames(inner, nestedType)];
  });
}

/** Qualifies every type reference of a file, and adds the imports. */
function link(file: FileDescriptorProto, fileOfType: ReadonlyMap<string, string>): void {
  const imports = new Set<string>();
  const resolve = (reference: string, scope: string): string => {
    for (let at = scope; ; at = at.slice(0, at.lastIndexOf('.'))) {
      const name = reference.startsWith('.') ? reference : `${at}.${reference}`;
      const found = fileOfType.get(name);
      if (found !== undefined) {
        if (found !== file.name) imports.add(found);
        return name;
      }
      if (at === '' || reference.startsWith('.')) throw new Error(`no type ${reference} in ${scope}`);
    }
  };
  const linkMessage = (message: DescriptorProto, scope: string) => {
    const inner = `${scope}.${message.name}`;
    for (const field of message.field) if (field.typeName !== '') field.typeName = resolve(field.typeName, inner);
    for (const nested of message.nestedType) linkMessage(nested, inner);
    // The loader ends reserved ranges one too early, and strict clients refuse empty ranges.
    message.reservedRange = [];
  };
  const scope = `.${file.package}`;
  for (const message of file.messageType) linkMessage(message, scope);
  for (const method of file.service.flatMap((service) => service.method)) {
    method.inputType = resolve(method.inputType, scope);
    method.outputType = resolve(method.outputType, scope);
  }
  file.dependency = [...imports];
}
