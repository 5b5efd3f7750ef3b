import { writeFileSync } from 'node:fs';

// Preloaded with `--import`. Counts large copies and allocations. SIGUSR2 starts the count and writes it out. Copies
// inside Node and LMDB are not counted.

const { COPIES_FILE = '', COPIES_BYTES = '0' } = process.env;
const bytesMin = Number(COPIES_BYTES);

let isCounting = false;
let copies = 0;
let allocations = 0;

type Method = (...args: unknown[]) => unknown;

/** Counts the calls of a method. @param bytesOf the size of one call */
function watch(owner: object, name: string, count: () => void, bytesOf: (result: unknown, args: unknown[]) => number) {
  const original = Reflect.get(owner, name) as Method;
  const watched = function (this: unknown, ...args: unknown[]) {
    const result = original.apply(this, args);
    if (isCounting && bytesOf(result, args) >= bytesMin) count();
    return result;
  };
  Object.defineProperty(owner, name, { value: watched, writable: true, configurable: true });
}

const lengthOf = (value: unknown) => (value as ArrayLike<unknown>).length;
const ofResult = (result: unknown) => lengthOf(result);
const ofNumber = (result: unknown) => result as number;
const copied = () => copies++;
const allocated = () => allocations++;
const both = () => {
  copies++;
  allocations++;
};

const typedArray = Object.getPrototypeOf(Uint8Array.prototype) as object;
watch(typedArray, 'set', copied, (_, [source]) => lengthOf(source));
watch(typedArray, 'slice', both, ofResult);
for (const name of ['copy', 'write', 'utf8Write', 'latin1Write']) watch(Buffer.prototype, name, copied, ofNumber);
for (const name of ['alloc', 'allocUnsafe', 'allocUnsafeSlow']) watch(Buffer, name, allocated, ofResult);
watch(Buffer, 'concat', both, ofResult);
watch(Buffer, 'from', both, (result, [source]) => (source instanceof ArrayBuffer ? 0 : lengthOf(result)));
watch(TextEncoder.prototype, 'encode', both, ofResult);
watch(TextEncoder.prototype, 'encodeInto', copied, (result) => (result as { written: number }).written);
globalThis.Uint8Array = new Proxy(Uint8Array, {
  construct(target, args, newTarget) {
    const made = Reflect.construct(
      target,
      args,
      newTarget === globalThis.Uint8Array ? target : newTarget,
    ) as Uint8Array;
    if (isCounting && made.length >= bytesMin && !(args[0] instanceof ArrayBuffer)) allocations++;
    return made;
  },
});

process.on('SIGUSR2', () => {
  if (isCounting) writeFileSync(`${COPIES_FILE}-${process.pid}`, JSON.stringify({ copies, allocations }));
  isCounting = !isCounting;
});
