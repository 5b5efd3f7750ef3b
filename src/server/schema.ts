/**
 * The descriptors of `proto/`, for reflection and the JSON gateway. Most nodes use neither, so both are imported on
 * first use. The build writes the file with `buf build`.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { createFileRegistry, type DescMethod, fromBinary } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';

const root = dirname(createRequire(import.meta.url).resolve('raftctl/package.json'));

export const schema = createFileRegistry(
  fromBinary(FileDescriptorSetSchema, readFileSync(join(root, 'dist/bundle/schema.binpb'))),
);

/** Each method by its path, such as `/raftctl.v1.KvService/Get`. */
export const methods: ReadonlyMap<string, DescMethod> = new Map(
  [...schema.files]
    .flatMap((file) => file.services)
    .flatMap((service) => service.methods.map((method) => [`/${service.typeName}/${method.name}`, method])),
);
