import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The classes that rest on the insides of a library or of V8, each with the code that replaces it in the bundle. */
export const plainClasses: Readonly<Record<string, string>> = {
  LightReader: 'class extends BinaryReader { pass(tag) { this.skip(tag & 7, tag >>> 3); } }',
  PooledWriter: 'class extends BinaryWriter {}',
  RenewedMap: 'Map',
};

const thisBuild = fileURLToPath(new URL('../../..', import.meta.url));

/** Copies this build into `folder`, and replaces the named classes in the code of its node. */
export function copyBuild(folder: string, replaced: readonly string[]): string {
  for (const path of ['bin', 'dist/bundle', 'package.json', 'oclif.manifest.json']) {
    cpSync(join(thisBuild, path), join(folder, path), { recursive: true });
  }
  for (const path of ['node_modules', 'proto']) symlinkSync(join(thisBuild, path), join(folder, path));
  const file = join(folder, 'dist/bundle/node/daemon.cjs');
  let code = readFileSync(file, 'utf8');
  for (const name of replaced) {
    const declaration = new RegExp(`^var ${name} = class .*?^};`, 'ms');
    if (!declaration.test(code)) throw new Error(`${file} has no class ${name}`);
    code = code.replace(declaration, `var ${name} = ${plainClasses[name]};`);
  }
  writeFileSync(file, code);
  return folder;
}
