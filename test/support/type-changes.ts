/** Compares the exported types of two versions of a module, using the TypeScript compiler. */
import { SignatureKind, SymbolFlags, type Checker, type Project, type Type } from 'typescript/sync';

/** Whether a program creates the values of a type, or only receives them. */
type Use = 'creates' | 'receives';

/**
 * Lists the changes that would break a program written against the file `before`. A program creates
 * the arguments of exported functions, and receives their results.
 * @param use What the program does with the exported types.
 */
export function breakingChanges(
  project: Project,
  before: string,
  after: string,
  use: Use,
): string[] {
  const comparison = new Comparison(project.checker);
  const current = exportsOf(project, after);
  for (const [name, type] of exportsOf(project, before)) {
    const now = current.get(name);
    if (now === undefined) comparison.changes.add(`${name} was removed`);
    else comparison.add(name, type, now, /^[A-Z]/.test(name) ? use : 'receives');
  }
  return comparison.finish();
}

function exportsOf({ checker, program }: Project, file: string): ReadonlyMap<string, Type> {
  const module = checker.getSymbolAtLocation(program.getSourceFile(file)!)!;
  return new Map(
    checker.getExportsOfModule(module).map((each) => {
      const symbol = each.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(each) : each;
      const isValue = (symbol.flags & SymbolFlags.Value) !== 0;
      return [
        each.name,
        isValue ? checker.getTypeOfSymbol(symbol) : checker.getDeclaredTypeOfSymbol(symbol),
      ];
    }),
  );
}

interface Member {
  readonly type: Type;
  readonly isOptional: boolean;
}

class Comparison {
  readonly changes = new Set<string>();
  readonly #checker: Checker;
  /** The pairs of types to compare. Each is compared once, under its shortest path. */
  readonly #pairs = new Map<string, () => void>();

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  add(path: string, before: Type, after: Type, use: Use): void {
    const key = `${before.id} ${after.id} ${use}`;
    if (before.id !== after.id && !this.#pairs.has(key))
      this.#pairs.set(key, () => this.#compare(path, before, after, use));
  }

  finish(): string[] {
    for (const compare of this.#pairs.values()) compare();
    return [...this.changes].sort();
  }

  #compare(path: string, before: Type, after: Type, use: Use): void {
    const checker = this.#checker;
    for (const old of variantsOf(before)) {
      const [now] = isObject(old)
        ? variantsOf(after)
            .filter(isObject)
            .sort((a, b) => this.#likeness(old, b) - this.#likeness(old, a))
        : [];
      const isGeneric = !isObject(old) && !old.isIntrinsicType() && !old.isLiteralType();
      if (now !== undefined) this.#compareObjects(path, old, now, use);
      else if (use === 'creates' && !isGeneric && !checker.isTypeAssignableTo(old, after))
        this.changes.add(`${path} no longer accepts ${checker.typeToString(old)}`);
    }
  }

  /** Scores how well a variant of a union corresponds to an earlier one. */
  #likeness(before: Type, after: Type): number {
    const members = this.#membersOf(after);
    let score = (this.#checker.isTypeAssignableTo(before, after) ? 0.5 : 0) - members.size / 1000;
    for (const [name, { type }] of this.#membersOf(before)) {
      const now = members.get(name)?.type;
      if (now !== undefined) score += type.isLiteralType() && now.id === type.id ? 100 : 1;
    }
    return score;
  }

  #compareObjects(path: string, before: Type, after: Type, use: Use): void {
    const checker = this.#checker;
    if (before.id === after.id) return;
    // Of a built-in container, such as an array or a promise, only the contents can differ.
    if (before.isTypeReference() && after.isTypeReference()) {
      const areLists = checker.isArrayLikeType(before) && checker.isArrayLikeType(after);
      if (areLists || before.getTarget().id === after.getTarget().id) {
        const contents = checker.getTypeArguments(after);
        for (const [at, type] of checker.getTypeArguments(before).entries())
          this.add(`${path}[]`, type, contents[at] ?? contents[0]!, use);
        return;
      }
    }
    const [oldIndex, newIndex] = [before, after].map(
      (type) => checker.getIndexInfosOfType(type)[0],
    );
    if (oldIndex && newIndex) this.add(`${path}[]`, oldIndex.valueType, newIndex.valueType, use);
    this.#compareCalls(path, before, after, use);
    const [old, now] = [this.#membersOf(before), this.#membersOf(after)];
    for (const name of old.keys())
      if (!now.has(name)) this.changes.add(`${path}.${name} was removed`);
    for (const [name, { type, isOptional }] of now) {
      const earlier = old.get(name);
      const wasOptional = earlier?.isOptional ?? true;
      if (use === 'creates' && wasOptional && !isOptional)
        this.changes.add(`${path}.${name} is now required`);
      if (use === 'receives' && !wasOptional && isOptional)
        this.changes.add(`${path}.${name} is now optional`);
      if (earlier !== undefined) this.add(`${path}.${name}`, earlier.type, type, use);
    }
  }

  #compareCalls(path: string, before: Type, after: Type, use: Use): void {
    const checker = this.#checker;
    const [old, now] = [before, after].map(
      (type) => checker.getSignaturesOfType(type, SignatureKind.Call)[0],
    );
    if (old === undefined || now === undefined) return;
    const [oldResult, newResult] = [old, now].map((each) => checker.getReturnTypeOfSignature(each));
    this.add(`${path}()`, oldResult!, newResult!, use);
    const given = old.getParameters();
    const opposite = use === 'creates' ? 'receives' : 'creates';
    for (const at of now.getParameters().keys())
      this.add(
        `${path}(${at})`,
        at < given.length ? checker.getParameterType(old, at) : checker.getUndefinedType(),
        checker.getParameterType(now, at),
        opposite,
      );
  }

  /** Returns the public members that have ordinary names. */
  #membersOf(type: Type): ReadonlyMap<string, Member> {
    const symbols = this.#checker
      .getPropertiesOfType(type)
      .filter(({ name }) => !/[#@]/.test(name));
    const types = symbols.length === 0 ? [] : this.#checker.getTypeOfSymbol(symbols);
    return new Map(
      symbols.map(({ name, flags }, at) => [
        name,
        { type: types[at]!, isOptional: (flags & SymbolFlags.Optional) !== 0 },
      ]),
    );
  }
}

function variantsOf(type: Type): readonly Type[] {
  return type.isUnionType() ? type.getTypes() : [type];
}

function isObject(type: Type): boolean {
  return type.isObjectType() || (type.isIntersectionType() && type.getTypes().every(isObject));
}
