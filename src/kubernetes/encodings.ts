/** Tells the encoding of a stored value by its first bytes. This file is small, so that any command can load it. */

const beginnings = [
  ['protobuf', Buffer.from('k8s\0')],
  ['encrypted', Buffer.from('k8s:enc:')],
  ['compressed', Buffer.from('\0k8s')],
  ['CBOR', Buffer.of(0xd9, 0xd9, 0xf7)],
  ['JSON', Buffer.from('{')],
] as const;

/** Undefined if the API server does not write such a value. */
export function encodingOf(value: Uint8Array) {
  const [encoding] = beginnings.find(([, bytes]) => bytes.every((byte, at) => value[at] === byte)) ?? [];
  if (encoding !== 'JSON') return encoding;
  const json = Buffer.from(value.buffer, value.byteOffset, value.length);
  return json.includes('"apiVersion"') && json.includes('"kind"') ? encoding : undefined;
}
