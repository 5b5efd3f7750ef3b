/** The fields in which two versions of an object differ. */
import { type Decoded, isObject, jsonText } from './objects.js';
import type { Json, JsonObject } from './protobuf.js';

export interface FieldChange {
  /** Such as `spec.containers[web].image`. */
  readonly path: string;
  readonly change: 'added' | 'removed' | 'changed';
  /** Undefined on the side that lacks the field, and on both if the values are hidden. */
  readonly before?: Json | undefined;
  readonly after?: Json | undefined;
  readonly hidden?: true;
}

/** These only repeat the other changes. */
const ignored =
  /^metadata\.(?:managedFields|generation|annotations\.kubectl\.kubernetes\.io\/last-applied-configuration)$/;
/** These say nothing secret. Annotations may. */
const harmless = /^metadata\.(?!annotations\b)/;

/** @param showsSecrets whether to show the values of Secrets, and of other objects that are stored encrypted */
export function fieldChanges(before: Decoded, after: Decoded, showsSecrets: boolean): FieldChange[] {
  const isSecret = [before, after].some(({ object, wasEncrypted }) => wasEncrypted || object['kind'] === 'Secret');
  return Array.from(changesIn('', before.object, after.object), ({ path, change, ...values }) =>
    isSecret && !showsSecrets && !harmless.test(path) ? { path, change, hidden: true } : { path, change, ...values },
  );
}

function* changesIn(path: string, before: Json | undefined, after: Json | undefined): Generator<FieldChange> {
  if (before === after || ignored.test(path)) return;
  // A map that is missing on one side is empty there, so that its keys are named.
  const [old, now] = [before ?? {}, after ?? {}];
  if (isObject(old) && isObject(now) && Object.keys(old).length + Object.keys(now).length > 0) {
    return yield* fieldsIn(old, now, (field) => (path === '' ? field : `${path}.${field}`));
  }
  if (Array.isArray(before) && Array.isArray(after)) {
    const [left, right] = [byName(before), byName(after)];
    const isNamed = left !== undefined && right !== undefined && isInSameOrder(left, right);
    const [a, b] = isNamed ? [left, right] : [before, after].map((items) => Object.fromEntries(items.entries()));
    return yield* fieldsIn(a!, b!, (item) => `${path}[${item}]`);
  }
  if (jsonText(before) === jsonText(after)) return;
  yield { path, change: before === undefined ? 'added' : after === undefined ? 'removed' : 'changed', before, after };
}

function* fieldsIn(before: JsonObject, after: JsonObject, pathOf: (field: string) => string): Generator<FieldChange> {
  const own = (object: JsonObject, field: string) => (Object.hasOwn(object, field) ? object[field] : undefined);
  for (const field of new Set([...Object.keys(before), ...Object.keys(after)])) {
    yield* changesIn(pathOf(field), own(before, field), own(after, field));
  }
}

/** The items of a list by their names, if each has its own. An inserted item then moves no other. */
function byName(items: readonly Json[]): JsonObject | undefined {
  const named = items.flatMap((item) =>
    isObject(item) && typeof item['name'] === 'string' ? [[item['name'], item]] : [],
  );
  const object = Object.fromEntries(named);
  return Object.keys(object).length === items.length ? object : undefined;
}

function isInSameOrder(left: JsonObject, right: JsonObject): boolean {
  const shared = (one: JsonObject, other: JsonObject) => Object.keys(one).filter((name) => Object.hasOwn(other, name));
  return shared(left, right).join('\0') === shared(right, left).join('\0');
}
