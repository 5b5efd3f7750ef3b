/** The field `changed` of a document, which tools such as Ansible read. */

/** Each command has its own way to say in `data` that it had nothing to do. Those fields stay as they were released. */
export function showsChange(data: unknown): boolean {
  const { changed, unchanged, already, duplicate, applied, result, action } = Object(data);
  const isNo = [changed, applied].includes(false) || [unchanged, already, duplicate].includes(true);
  return !isNo && ![result, action].includes('unchanged');
}
