/** The JSON of the commands, and the codes in it, from the declarations that the build has written. */
import { join } from 'node:path';
import ts from 'typescript';
import { checkout } from '../harness/environment.js';
import { commandName, commandPaths } from './commands.js';
import { jsonShape } from './json-shape.js';
import { compilerOptions } from './library.js';

const declarationsOf = (path: string) => join(checkout, 'dist', `${path}.d.ts`);

export function documentLines(): string[] {
  const roots = ['src/cli/results', ...commandPaths.map((path) => `commands/${path}`)];
  const program = ts.createProgram(roots.map(declarationsOf), compilerOptions());
  const checker = program.getTypeChecker();
  const sourceOf = (path: string) => program.getSourceFile(declarationsOf(path))!;
  const exported = (path: string, name: string) => {
    const module = checker.getSymbolAtLocation(sourceOf(path))!;
    return checker.getDeclaredTypeOfSymbol(checker.tryGetMemberInModuleExports(name, module)!);
  };
  // The codes have their own lines, and would repeat in each field that can hold one.
  const fieldsOf = (kind: string, type: ts.Type) =>
    jsonShape(checker, type).flatMap((line) => (/ = "[EW]_/.test(line) ? [] : `json ${kind} ${line}`));
  const findings = exported('src/model/finding-ids', 'FindingId') as ts.UnionType;
  return [
    ...commandPaths.flatMap((path) =>
      declaredKinds(sourceOf(`commands/${path}`)).map((kind) => `command ${commandName(path)}: kind ${kind}`),
    ),
    ...fieldsOf('document', exported('src/cli/command/documents', 'Envelope')),
    ...exported('src/cli/results', 'Results')
      .getProperties()
      .flatMap((kind) => fieldsOf(kind.name, checker.getTypeOfSymbol(kind))),
    ...findings.types.map((id) => `finding ${(id as ts.StringLiteralType).value}`),
  ];
}

/** The kinds in the return type of `execute`, such as `Promise<Result<'Doctor' | 'FleetDoctor'>>`. */
function declaredKinds(source: ts.SourceFile): string[] {
  const { members } = source.statements.find(ts.isClassDeclaration)!;
  const execute = members.filter(ts.isMethodDeclaration).find(({ name }) => name.getText(source) === 'execute');
  const declared = execute?.type?.getText(source) ?? '';
  if (!/^Promise<(?:void|(?:Change)?Result<[^<>]+>(?: \| undefined)?)>$/.test(declared))
    throw new Error(`${source.fileName}: execute() must declare its kinds with Result or ChangeResult`);
  return declared.match(/(?<=')\w+(?=')/g) ?? [];
}
