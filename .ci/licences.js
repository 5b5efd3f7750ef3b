import { readdirSync, readFileSync } from 'node:fs';

/**
 * The licence and notices of a package, which must accompany each copy.
 * @param modules the bundled source files
 */
export function licenceOf(folder, modules = []) {
  const read = (file) => readFileSync(`${folder}/${file}`, 'utf8');
  const { name, version, license } = JSON.parse(read('package.json'));
  const texts = readdirSync(folder)
    .filter((file) => /^(licen[cs]e|copying|notice)/i.test(file))
    .map(read);
  if (texts.length === 0) texts.push(...copyrightHeaders(folder, modules));
  if (texts.length === 0) throw new Error(`${name} has no licence text: add it to the external packages`);
  return `==== ${name} ${version}${license ? `: ${license}` : ''}\n\n${texts.join('\n').trim()}\n`;
}

/** For a package without a licence file. The Apache licence that such headers refer to is in LICENSE. */
function copyrightHeaders(folder, modules) {
  const sources = modules.filter((id) => id.startsWith(`${folder}/`)).map((id) => readFileSync(id, 'utf8'));
  return new Set(sources.flatMap((source) => source.match(/^\/\/ Copyright.*\n(\/\/.*\n)*/m)?.[0] ?? []));
}
