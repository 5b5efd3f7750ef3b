import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { checkout } from '../harness/environment.js';

/** The public interface of an entry of the package, as the compiler sees it. */
export interface PublicApi {
  /** The exports and their members, with their types. */
  readonly lines: readonly string[];
  /** Exports, and public members of exported classes, that are not documented. */
  readonly undocumented: readonly string[];
  /** Exports whose declaration says `any`. */
  readonly untyped: readonly string[];
}

/** Reads the exports of each entry of the package. They share one program, because creating it is slow. */
export function libraryApis(): Record<string, PublicApi> {
  const { name, exports } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8'));
  const entries = Object.keys(exports).filter((entry) => exports[entry].types);
  const files = entries.map((entry) => join(checkout, exports[entry].types.replace(/dist\/(.*)\.d/, '$1')));
  const names = entries.map((entry) => join(name, entry));
  return apisOf(files, names, compilerOptions());
}

/** The same for any files, so that tests can plant mistakes. */
export function apisOf<Name extends string>(
  files: readonly string[],
  names: readonly Name[],
  options: ts.CompilerOptions,
  host = ts.createCompilerHost(options),
): Record<Name, PublicApi> {
  const program = ts.createProgram([...files], options, host);
  const checker = program.getTypeChecker();
  const apis = names.map((name, at): [Name, PublicApi] => {
    const source = program.getSourceFile(files[at] ?? '');
    const module = source === undefined ? undefined : checker.getSymbolAtLocation(source);
    if (module === undefined) throw new Error(`${files[at]} exports nothing`);
    return [name, describe(checker, checker.getExportsOfModule(module))];
  });
  return Object.fromEntries(apis) as Record<Name, PublicApi>;
}

export function compilerOptions(): ts.CompilerOptions {
  const config = ts.readConfigFile(join(checkout, 'tsconfig.json'), ts.sys.readFile);
  const { options } = ts.parseJsonConfigFileContent(config.config, ts.sys, checkout);
  const { tsBuildInfoFile: _, ...rest } = options;
  return { ...rest, incremental: false, noEmit: true };
}

function describe(checker: ts.TypeChecker, exported: readonly ts.Symbol[]): PublicApi {
  const undocumented: string[] = [];
  const untyped: string[] = [];
  const lines: string[] = [];
  const byName = [...exported].sort((left, right) => (left.name < right.name ? -1 : 1));
  for (const one of byName) {
    const symbol = one.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(one) : one;
    if (!isGenerated(symbol) && !isDocumented(checker, symbol)) undocumented.push(one.name);
    for (const declaration of symbol.declarations ?? []) {
      const shown = show(checker, one.name, declaration);
      if (shown.some(saysAny)) untyped.push(one.name);
      lines.push(...shown);
      undocumented.push(...undocumentedMembers(checker, one.name, declaration));
    }
  }
  return { lines, undocumented, untyped };
}

/** The client's messages are documented in their proto files. */
function isGenerated(symbol: ts.Symbol): boolean {
  return symbol.declarations?.some((one) => one.getSourceFile().fileName.includes('/src/gen/raftctl/')) ?? false;
}

function isDocumented(checker: ts.TypeChecker, symbol: ts.Symbol): boolean {
  return symbol.getDocumentationComment(checker).length > 0;
}

/** A declaration without bodies or comments. Each member has its own line, so that a new one loses no line. */
function show(checker: ts.TypeChecker, name: string, declaration: ts.Declaration): string[] {
  const withMembers = (head: string, members: readonly string[]) => [
    head,
    ...members.map((one) => `${head} { ${one} }`),
  ];
  if (ts.isClassDeclaration(declaration) || ts.isInterfaceDeclaration(declaration)) {
    const isClass = ts.isClassDeclaration(declaration);
    const head = `${isClass ? 'class' : 'interface'} ${name}${parametersOf(declaration)}`;
    const members = isClass
      ? publicMembers(declaration).map((member) => showMember(checker, member))
      : declaration.members.map(textOf);
    return [
      ...withMembers(head, members),
      ...(declaration.heritageClauses ?? []).map((one) => `${head} ${textOf(one)}`),
    ];
  }
  if (ts.isEnumDeclaration(declaration)) return withMembers(`enum ${name}`, declaration.members.map(textOf));
  if (ts.isTypeAliasDeclaration(declaration)) {
    const head = `type ${name}${parametersOf(declaration)}`;
    const { type } = declaration;
    if (ts.isTypeLiteralNode(type)) return withMembers(head, type.members.map(textOf));
    return ts.isUnionTypeNode(type)
      ? type.types.map((one) => `${head} = | ${textOf(one)}`)
      : [`${head} = ${textOf(type)}`];
  }
  const kind = ts.isFunctionDeclaration(declaration) ? 'function' : 'const';
  return [`${kind} ${name}: ${typeOf(checker, declaration)}`];
}

const printing = ts.TypeFormatFlags.NoTruncation | ts.TypeFormatFlags.UseAliasDefinedOutsideCurrentScope;

function symbolOf(checker: ts.TypeChecker, declaration: ts.Declaration): ts.Symbol {
  const named = ts.getNameOfDeclaration(declaration);
  const symbol = named === undefined ? undefined : checker.getSymbolAtLocation(named);
  if (symbol === undefined) throw new Error(`no symbol for ${declaration.getText()}`);
  return symbol;
}

function parametersOf(declaration: ts.DeclarationWithTypeParameterChildren): string {
  const names = (declaration.typeParameters ?? []).map((parameter) => parameter.getText());
  return names.length === 0 ? '' : `<${names.join(', ')}>`;
}

function textOf(node: ts.Node): string {
  return oneLine(node.getText()).replace(/[;,]$/, '');
}

function publicMembers(declaration: ts.ClassDeclaration): readonly ts.ClassElement[] {
  return declaration.members.filter((member) => {
    const flags = ts.getCombinedModifierFlags(member);
    const isPrivate = member.name !== undefined && ts.isPrivateIdentifier(member.name);
    const isHidden = ts.getJSDocTags(member).some(({ tagName }) => tagName.text === 'hidden');
    return !isPrivate && !isHidden && (flags & (ts.ModifierFlags.Private | ts.ModifierFlags.Protected)) === 0;
  });
}

function showMember(checker: ts.TypeChecker, member: ts.ClassElement): string {
  if (ts.isConstructorDeclaration(member)) {
    return `constructor(${member.parameters.map((parameter) => showParameter(checker, parameter)).join(', ')})`;
  }
  const words: string[] = (ts.canHaveModifiers(member) ? (ts.getModifiers(member) ?? []) : [])
    .map((modifier) => modifier.getText())
    .filter((word) => word === 'static' || word === 'readonly');
  if (ts.isGetAccessor(member)) words.push('get');
  if (ts.isSetAccessor(member)) words.push('set');
  return [...words, `${member.name?.getText()}: ${typeOf(checker, member)}`].join(' ');
}

function showParameter(checker: ts.TypeChecker, parameter: ts.ParameterDeclaration): string {
  const words = (ts.getModifiers(parameter) ?? []).map((modifier) => modifier.getText());
  const optional = parameter.initializer !== undefined || parameter.questionToken !== undefined ? '?' : '';
  return [...words, `${parameter.name.getText()}${optional}: ${typeOf(checker, parameter)}`].join(' ');
}

/** A type that is written by its name stays a name. The compiler would spell out `ErrorCode`, which grows. */
function typeOf(checker: ts.TypeChecker, declaration: ts.Declaration): string {
  const written = ts.isParameter(declaration) || ts.isPropertyDeclaration(declaration) ? declaration.type : undefined;
  if (written !== undefined && ts.isTypeReferenceNode(written)) return textOf(written);
  return checker.typeToString(checker.getTypeOfSymbol(symbolOf(checker, declaration)), declaration, printing);
}

/** Code in one line, without its comments. */
function oneLine(code: string): string {
  return code
    .replace(/\/\*[\s\S]*?\*\//g, '')
    .replace(/\/\/.*$/gm, '')
    .replace(/\s+/g, ' ')
    .trim();
}

function saysAny(shown: string): boolean {
  return /\bany\b/.test(shown.replace(/(['"]).*?\1/g, ''));
}

/** Members of implemented interfaces, which are documented there. */
function implementedMembers(checker: ts.TypeChecker, declaration: ts.ClassDeclaration): Set<string> {
  const clauses = declaration.heritageClauses ?? [];
  const types = clauses.filter(({ token }) => token === ts.SyntaxKind.ImplementsKeyword).flatMap(({ types }) => types);
  return new Set(
    types.flatMap((type) =>
      checker
        .getTypeAtLocation(type)
        .getProperties()
        .map(({ name }) => name),
    ),
  );
}

/** Public methods without documentation. Fields and getters need none. */
function undocumentedMembers(checker: ts.TypeChecker, name: string, declaration: ts.Declaration): string[] {
  if (!ts.isClassDeclaration(declaration)) return [];
  const promised = implementedMembers(checker, declaration);
  return publicMembers(declaration)
    .filter((member) => ts.isMethodDeclaration(member))
    .filter((member) => !promised.has(member.name?.getText() ?? ''))
    .filter((member) => !isDocumented(checker, symbolOf(checker, member)))
    .map((member) => `${name}.${member.name?.getText()}`);
}
