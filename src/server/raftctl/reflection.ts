/** gRPC reflection. Source: `doc/server-reflection.md` of grpc/grpc. */
import { type AnyDesc, type DescFile, toBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { status } from '@grpc/grpc-js';
import {
  ServerReflectionRequest,
  type ServerReflectionResponse,
  ServerReflectionService,
} from '../../gen/grpc/reflection/v1/reflection.js';
import type { MessageInput } from '../../wire/index.js';
import type { Dispatcher } from '../calls/dispatcher.js';
import { watch } from '../calls/handler.js';
import { serveRequests } from '../calls/request-stream.js';
import { schema } from '../schema.js';

/** Enough for the name of a symbol or file. Each response repeats its request, so large ones would fill the memory. */
const requestBytesMax = 1024;

type Answer = ServerReflectionResponse['messageResponse'];

/** Registers both versions of the service. They differ only in their names. */
export function addReflection(dispatcher: Dispatcher): void {
  const info = watch<undefined, ServerReflectionResponse>((_, call) =>
    serveRequests(call, decode, (request) =>
      call.send({ validHost: request.host, originalRequest: request, messageResponse: answer(request) }),
    ),
  );
  for (const version of ['v1', 'v1alpha']) {
    const path = `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`;
    dispatcher.add({ info: { ...ServerReflectionService.serverReflectionInfo, path } }, { info });
  }
}

function decode(input: MessageInput): ServerReflectionRequest {
  if (Buffer.isBuffer(input) && input.length <= requestBytesMax) return ServerReflectionRequest.decode(input);
  throw new Error(`it is larger than ${requestBytesMax} bytes`);
}

function answer({ messageRequest: request }: ServerReflectionRequest): Answer {
  switch (request?.$case) {
    case 'listServices':
      return { $case: 'listServicesResponse', value: { service: clientServices().map((name) => ({ name })) } };
    case 'fileByFilename':
      return withImports(schema.getFile(request.value), request.value);
    case 'fileContainingSymbol':
      return withImports(fileOfSymbol(request.value), request.value);
    case 'fileContainingExtension':
    case 'allExtensionNumbersOfType':
      return error(status.NOT_FOUND, 'the schema has no extensions');
    case undefined:
      return error(status.UNIMPLEMENTED, 'the kind of the request is unknown');
  }
}

/** Only peers may call the transport. */
function clientServices(): string[] {
  return [...schema.files]
    .flatMap((file) => file.services.map((service) => service.typeName))
    .filter((name) => name !== 'raftctl.v1.TransportService');
}

/** A symbol is the full name of a service or a type, or of one of its members. */
function fileOfSymbol(symbol: string): DescFile | undefined {
  const parent = schema.get(symbol.replace(/\.[^.]*$/, ''));
  const isMember = membersOf(parent).some(({ name }) => symbol.endsWith(`.${name}`));
  return (isMember ? parent : schema.get(symbol))?.file;
}

function membersOf(parent: AnyDesc | undefined): readonly { name: string }[] {
  if (parent?.kind === 'service') return parent.methods;
  if (parent?.kind === 'message') return [...parent.fields, ...parent.oneofs];
  return parent?.kind === 'enum' ? parent.values : [];
}

/** A file first, and then all files that it needs. */
function withImports(file: DescFile | undefined, name: string): Answer {
  if (file === undefined) return error(status.NOT_FOUND, `the schema has no ${name}`);
  const files = new Set([file]);
  // The loop also visits the files that it adds.
  for (const { dependencies } of files) for (const dependency of dependencies) files.add(dependency);
  return { $case: 'fileDescriptorResponse', value: { fileDescriptorProto: [...files].map(encodeFile) } };
}

/** Encoding a file for each request would block the event loop for a long stream of requests. */
const encoded = new Map<DescFile, Buffer>();

function encodeFile(file: DescFile): Buffer {
  return encoded.getOrInsertComputed(file, () => Buffer.from(toBinary(FileDescriptorProtoSchema, file.proto)));
}

function error(errorCode: status, errorMessage: string): Answer {
  return { $case: 'errorResponse', value: { errorCode, errorMessage } };
}
