import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire';

// Hand-written codecs for the few messages of etcd's v3 API that the benchmarks need.

/** Methods of etcd that are called. */
export const etcdPaths = {
  put: '/etcdserverpb.KV/Put',
  range: '/etcdserverpb.KV/Range',
  status: '/etcdserverpb.Maintenance/Status',
} as const;

/** A `PutRequest`. */
export function putRequest(key: string, value: string): Uint8Array {
  return new BinaryWriter().uint32(10).string(key).uint32(18).string(value).finish();
}

/** A `RangeRequest` for one key. @param serializable read locally, without a quorum */
export function rangeRequest(key: string, serializable: boolean): Uint8Array {
  const writer = new BinaryWriter().uint32(10).string(key);
  return (serializable ? writer.uint32(56).bool(true) : writer).finish();
}

/** Whether the member that sent this `StatusResponse` leads: it names itself in the header, and the leader in field 4. */
export function isLeaderStatus(response: Uint8Array): boolean {
  const reader = new BinaryReader(response);
  let [member, leader] = ['', '0'];
  while (reader.pos < reader.len) {
    const [field, wireType] = reader.tag();
    if (field === 1) member = memberOf(reader.bytes());
    else if (field === 4) leader = String(reader.uint64());
    else reader.skip(wireType);
  }
  return member === leader;
}

/** Field 2 of a `ResponseHeader`. */
function memberOf(header: Uint8Array): string {
  const reader = new BinaryReader(header);
  while (reader.pos < reader.len) {
    const [field, wireType] = reader.tag();
    if (field === 2) return String(reader.uint64());
    reader.skip(wireType);
  }
  return '';
}
