/**
 * Generates a small project that works under Node.js. Every module counts its calls and reports
 * what it has read and imported, so a missing file or a second instance changes the result.
 */
import { posix } from 'node:path';
import type { Prng } from '../../../../sim/kernel/prng.ts';
import type { Files } from './npm-project.ts';

/** A directory with modules. Only `plain` ones are not packages. */
interface Unit {
  readonly kind: 'plain' | 'workspace' | 'flat' | 'pnpm' | 'generated';
  readonly name: string;
  readonly directory: string;
  readonly isEsm: boolean;
  /** `module` adds a build for bundlers, and `dual` separate files for `import` and `require`. */
  readonly exports: 'none' | 'plain' | 'module' | 'dual';
  readonly modules: Module[];
  readonly dependencies: Set<Unit>;
}

interface Module {
  readonly unit: Unit;
  readonly path: string;
  readonly isEsm: boolean;
}

export const ENTRY_POINT = 'app/steps.mjs';

export function randomProject(random: Prng): Files {
  return new Generator(random).files;
}

function isInstalled({ kind }: Unit): boolean {
  return kind !== 'plain' && kind !== 'workspace';
}

function relative(from: string, to: string): string {
  const path = posix.relative(posix.dirname(from), to);
  return path.startsWith('../') ? path : `./${path}`;
}

class Generator {
  readonly files: Record<string, string> = {};
  readonly #random: Prng;

  constructor(random: Prng) {
    this.#random = random;
    const app = this.#unit('plain', 'app');
    const packages = Array.from({ length: random.int(2, 4) }, (_, at) =>
      this.#unit(
        random.pick(['workspace', 'workspace', 'workspace', 'flat', 'pnpm', 'generated'] as const),
        `p${at}`,
      ),
    );
    const units = [app, this.#unit('plain', 'shared'), ...packages];
    // A module imports only later ones, so there are no cycles.
    const modules = units
      .flatMap((unit) => unit.modules)
      .map((module) => ({
        module,
        rank: random.float() + (module.path.includes('/index.') ? 0 : 0.5),
      }))
      .toSorted((a, b) => a.rank - b.rank)
      .map(({ module }) => module);
    for (const [at, module] of modules.entries())
      this.#write(module, this.#some(modules.slice(at + 1), module, 2));
    const entry = { unit: app, path: ENTRY_POINT, isEsm: true };
    const mains = packages.map((unit) => unit.modules[0]!).filter(() => random.chance(0.7));
    this.#write(entry, [...mains, ...this.#some(modules, entry, 3)]);
    this.files[ENTRY_POINT] += '\nexport const look = async () => ({ seen: await visit() });';
    this.files['package.json'] = '{ "version": "3.1.4", "workspaces": ["packages/*"] }';
    for (const unit of units) this.#install(unit);
  }

  #unit(kind: Unit['kind'], stem: string): Unit {
    const random = this.#random;
    const name = kind === 'generated' ? `.${stem}` : `${random.pick(['', '@shop/'])}${stem}`;
    const directory = {
      plain: stem,
      workspace: `packages/${stem}-source`,
      flat: `node_modules/${name}`,
      generated: `node_modules/${name}`,
      pnpm: `node_modules/.pnpm/${stem}@1.0.0/node_modules/${name}`,
    }[kind];
    const hasExports = kind !== 'plain' && kind !== 'generated';
    const exports = hasExports ? random.pick(['none', 'plain', 'module', 'dual'] as const) : 'none';
    const unit: Unit = {
      kind,
      name,
      directory,
      isEsm: random.chance(0.5),
      exports,
      modules: [],
      dependencies: new Set(),
    };
    const others = ['state', 'lib/deep/part', '.generated/client'].filter(() =>
      random.chance(0.45),
    );
    for (const file of [kind === 'plain' ? 'config' : 'index', ...others]) {
      const extension = random.pick(['js', 'js', 'cjs', 'mjs']);
      const isEsm = extension === 'js' ? unit.isEsm : extension === 'mjs';
      unit.modules.push({ unit, path: `${directory}/${file}.${extension}`, isEsm });
    }
    return unit;
  }

  /** Picks imports. Installed packages know nothing of the user's files. */
  #some(candidates: readonly Module[], importer: Module, countMax: number): Module[] {
    const allowed = candidates.filter(
      ({ unit }) => !isInstalled(importer.unit) || isInstalled(unit),
    );
    const count = allowed.length === 0 ? 0 : this.#random.int(0, countMax);
    return Array.from({ length: count }, () => this.#random.pick(allowed));
  }

  #write(module: Module, imported: readonly Module[]): void {
    const { path, isEsm, unit } = module;
    const head: string[] = [];
    const seen = [JSON.stringify(path), '++calls', ...this.#data(module, head)];
    for (const [at, target] of imported.entries()) {
      const { specifier, isRequired } = this.#specifier(module, target);
      const quoted = JSON.stringify(specifier);
      const isLazy = this.#random.chance(0.2);
      if (isLazy)
        seen.push(
          `await (${isRequired ? `require(${quoted})` : `await import(${quoted})`}).visit()`,
        );
      else if (isRequired) head.push(`const m${at} = require(${quoted});`);
      else head.push(`import { visit as v${at} } from ${quoted};`);
      if (!isLazy) seen.push(isRequired ? `await m${at}.visit()` : `await v${at}()`);
    }
    const computed = imported.find(
      (each) =>
        !isEsm && !isInstalled(unit) && !isInstalled(each.unit) && each.path.endsWith('part.cjs'),
    );
    if (computed !== undefined) {
      const directory = relative(path, posix.dirname(computed.path) + '/x').slice(0, -1);
      seen.push(`await require(\`${directory}\${['part'][0]}.cjs\`).visit()`);
    }
    if (!isInstalled(unit) && this.#random.chance(0.2)) {
      const manifest = JSON.stringify(relative(path, 'package.json'));
      head.push(
        isEsm
          ? `import manifest from ${manifest} with { type: 'json' };`
          : `const manifest = require(${manifest});`,
      );
      seen.push('manifest.version');
    }
    const visit = `${isEsm ? 'export const ' : 'exports.'}visit = async () => [${seen.join(', ')}];`;
    this.files[path] = [...head, 'let calls = 0;', visit].join('\n');
  }

  /** Lets a package's module mention its directory, or read a file there when imported or called. */
  #data({ path, isEsm, unit }: Module, head: string[]): string[] {
    const use =
      unit.kind === 'plain'
        ? 'none'
        : this.#random.pick(['none', 'none', 'mention', 'call', 'import']);
    if (use === 'none') return [];
    const here = isEsm ? 'import.meta.dirname' : '__dirname';
    if (use === 'mention') {
      head.push(`${isEsm ? 'export const ' : 'exports.'}where = () => ${here};`);
      return [];
    }
    const data = `${path}.txt`;
    const isLinked = unit.kind === 'workspace' && this.#random.chance(0.3);
    const source = isLinked ? `assets/${data.replaceAll('/', '-')}` : data;
    this.files[source] = `data of ${path}`;
    if (isLinked) this.files[data] = `-> ${source}`;
    const read = `process.getBuiltinModule('fs').readFileSync(${here} + '/${posix.basename(data)}', 'utf8')`;
    if (use === 'call') return [read];
    head.push(`const data = ${read};`);
    return ['data'];
  }

  /** Chooses one of the ways in which a module can refer to another. */
  #specifier(from: Module, to: Module): { specifier: string; isRequired: boolean } {
    const random = this.#random;
    const { unit } = to;
    const isRequired = !from.isEsm;
    const inner = posix.relative(unit.directory, to.path);
    // Only `require` accepts a name that begins with a dot.
    const hasName =
      unit.kind !== 'plain' && unit !== from.unit && (unit.kind !== 'generated' || isRequired);
    if (hasName && random.chance(isInstalled(unit) ? 0.9 : 0.55)) {
      from.unit.dependencies.add(unit);
      return {
        specifier: to === unit.modules[0] ? unit.name : `${unit.name}/${inner}`,
        isRequired,
      };
    }
    let path = to.path;
    if (!isInstalled(from.unit) && random.chance(0.3)) {
      const link = `${from.unit.directory}/link-${Object.keys(this.files).length}`;
      const [alias, target, rest] = random.pick([
        [link + posix.extname(path), path, ''],
        [link, posix.dirname(path), `/${posix.basename(path)}`],
      ] as const);
      this.files[alias] = `-> ${target}`;
      path = alias + rest;
    } else if (unit.kind === 'workspace' && random.chance(0.15))
      path = `node_modules/${unit.name}/${inner}`;
    const specifier = relative(from.path, path);
    return {
      specifier: isRequired && random.chance(0.5) ? specifier.replace(/\.js$/, '') : specifier,
      isRequired,
    };
  }

  #install(unit: Unit): void {
    const { kind, name, directory, isEsm, modules, dependencies } = unit;
    const declared = [...dependencies].filter(
      (each) => each.kind !== 'generated' && this.#random.chance(0.7),
    );
    this.files[`${directory}/package.json`] = JSON.stringify({
      ...(kind !== 'plain' && {
        name,
        main: posix.basename(modules[0]!.path),
        exports: this.#exports(unit),
      }),
      type: isEsm ? 'module' : 'commonjs',
      dependencies: Object.fromEntries(declared.map((each) => [each.name, '*'])),
    });
    if (kind === 'workspace' || kind === 'pnpm')
      this.files[`node_modules/${name}`] = `-> ${directory}`;
    if (kind !== 'pnpm') return;
    for (const each of declared)
      this.files[`${directory.slice(0, -name.length)}${each.name}`] = `-> ${each.directory}`;
  }

  /** Each build passes on to the same main module, but only a bundler can load the `module` build. */
  #exports({ exports, directory, modules }: Unit): object | undefined {
    if (exports === 'none') return undefined;
    const main = `./${posix.basename(modules[0]!.path)}`;
    const write = (file: string, text: string): string => {
      this.files[`${directory}/${file}`] = text;
      return `./${file}`;
    };
    const conditions: Record<string, string> = {};
    if (exports === 'module') {
      write(
        'passing.js',
        modules[0]!.unit.isEsm
          ? `export * from '${main}';`
          : `exports.visit = require('${main}').visit;`,
      );
      conditions['module'] = write('for-bundlers.mjs', 'export { visit } from "./passing";');
    } else if (exports === 'dual') {
      conditions['import'] = write('imported.mjs', `export { visit } from '${main}';`);
      conditions['require'] = write('required.cjs', `exports.visit = require('${main}').visit;`);
    }
    return { '.': { ...conditions, default: main }, './*': './*' };
  }
}
