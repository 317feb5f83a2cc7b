/** Follows imports as Node.js will when it loads a package from its files. No code is run. */
import { isBuiltin } from 'node:module';
import path from 'node:path';
import type { BuildOptions, ImportKind, Plugin, PluginBuild } from 'esbuild';
import { getOrCreate } from '../../../../core/lib/collections/get-or-create.ts';
import { readFile } from '../../../disk.ts';
import { failedFiles } from '../build.ts';
import { importKey, isRelative, type Import, type ImportGraph } from './import-graph.ts';
import { isDeclaredEsModule, isDownloaded, isScript } from './installed.ts';
import {
  NODE_CONDITIONS,
  NODE_EXTENSIONS,
  resolveAsNode,
  type Request,
  type Resolution,
} from './node-resolution.ts';
import { withoutComments } from './without-comments.ts';

/** The bundler does not follow a `require` that `createRequire` has made. */
const REQUIRE_CALL = /\brequire\((["'])([^"'\\\n]+)\1\)/g;
/** This prefix marks the imports that are added for such calls. */
const REQUIRED = 'skein-required:';

export interface NodeImport extends Pick<Import, 'importer' | 'specifier' | 'kind'> {
  /** It is undefined for a built-in module, and if the import fails on a node. */
  readonly found: Resolution | undefined;
}

export class NodeImports {
  readonly #graph: ImportGraph;
  readonly #resolved = new Map<string, Import>();
  /** The imports of each file that has been read, by `importKey`. */
  readonly #imports = new Map<string, Map<string, NodeImport>>();
  /** Searches run one at a time, because a file that is being read has only some of its imports. */
  #lastSearch: Promise<unknown> = Promise.resolve();

  constructor(graph: ImportGraph) {
    this.#graph = graph;
  }

  /**
   * Returns imports of bundled code with the files that Node.js's conditions select. The `paths` of
   * tsconfig.json still apply, and an import that only the bundler resolves keeps its file.
   */
  async resolve(imports: readonly Import[]): Promise<Import[]> {
    const named = imports.filter(({ specifier }) => !isRelative(specifier));
    const unknown = named.filter((each) => !this.#resolved.has(importKey(each)));
    if (unknown.length > 0) {
      const setup: Plugin['setup'] = (bundler) =>
        bundler.onStart(async () => {
          for (const each of unknown)
            this.#resolved.set(importKey(each), await withNodeTarget(each, bundler));
        });
      await scan('', { plugins: [{ name: 'skein-node-entries', setup }] });
    }
    return imports.map((each) => this.#resolved.get(importKey(each)) ?? each);
  }

  /** Returns the imports of these files and of all that they reach, short of the function's file. */
  reachedFrom(files: readonly string[]): Promise<NodeImport[]> {
    const search = this.#lastSearch.then(() => this.#search(files));
    this.#lastSearch = search;
    return search;
  }

  async #search(files: readonly string[]): Promise<NodeImport[]> {
    for (;;) {
      const reached = new Set(files);
      const imports: NodeImport[] = [];
      for (const file of reached)
        for (const each of this.#importsOf(file)) {
          imports.push(each);
          if (each.found !== undefined) reached.add(each.found.target);
        }
      const unread = [...reached].filter((file) => this.#isUnread(file));
      if (unread.length === 0) return imports;
      await this.#read(unread);
    }
  }

  #isUnread(file: string): boolean {
    return isScript(file) && file !== this.#graph.entryPoint && !this.#imports.has(file);
  }

  /** The order is fixed, although the bundler reads files concurrently. */
  #importsOf(importer: string): NodeImport[] {
    const written = this.#imports.get(importer);
    if (written === undefined) return [];
    // Plugins do not see the files that match a computed path.
    const matches = this.#graph
      .importsOf(importer)
      .filter(({ isComputed }) => isComputed)
      .map(({ specifier, kind, target }) => {
        const route = path.resolve(importer, '..', specifier);
        return { importer, specifier, kind, found: { target, route } };
      });
    return [...[...written.keys()].toSorted().map((key) => written.get(key)!), ...matches];
  }

  /** Records the imports of these files, and of the unread files that they reach. */
  async #read(files: readonly string[]): Promise<void> {
    const setup: Plugin['setup'] = (bundler) => {
      const lookUp = cachedLookUp(bundler);
      bundler.onResolve({ filter: /.*/ }, async (args) => {
        if (args.pluginData === lookUp) return undefined;
        if (args.namespace !== 'file') return { path: args.path };
        const target = await this.#record(args, lookUp);
        const isFollowed = target !== undefined && this.#isUnread(target);
        return isFollowed ? { path: target } : { path: args.path, external: true };
      });
      bundler.onLoad({ filter: /\.[cm]?[jt]sx?$/ }, async ({ path: file }) => {
        if (file === this.#graph.entryPoint) return { contents: '' };
        getOrCreate(this.#imports, file, () => new Map<string, NodeImport>());
        if (isDownloaded(file)) return undefined;
        return { contents: await withRequiredImports(file), loader: 'default' };
      });
    };
    await scan(files.map((file) => `import ${JSON.stringify(file)};`).join('\n'), {
      plugins: [{ name: 'skein-node-imports', setup }],
      preserveSymlinks: true,
      resolveExtensions: NODE_EXTENSIONS,
      // Node.js reads no tsconfig.json, and drops only the imports that say `type`.
      tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
    });
    for (const file of files) getOrCreate(this.#imports, file, () => new Map<string, NodeImport>());
  }

  /** Returns the file that the import leads to. */
  async #record(args: Request, lookUp: LookUp): Promise<string | undefined> {
    const request: Request = args.path.startsWith(REQUIRED)
      ? { ...args, path: args.path.slice(REQUIRED.length), kind: 'require-call' }
      : args;
    const { importer, path: specifier, kind } = request;
    const found = isBuiltin(specifier) ? undefined : await resolveAsNode(request, lookUp);
    const each = { importer, specifier, kind, found };
    this.#imports.get(importer)?.set(importKey(each), each);
    return found?.target;
  }
}

type LookUp = (request: Request) => Promise<string>;

function cachedLookUp(bundler: PluginBuild): LookUp {
  const known = new Map<string, Promise<string>>();
  const lookUp: LookUp = ({ importer, path: specifier, kind }) => {
    const resolveDir = path.dirname(importer);
    return getOrCreate(known, importKey({ importer: resolveDir, specifier, kind }), async () => {
      const found = await bundler.resolve(specifier, { kind, resolveDir, pluginData: lookUp });
      return found.external ? '' : found.path;
    });
  };
  return lookUp;
}

async function withRequiredImports(file: string): Promise<string> {
  const code = await readFile(file, 'utf8');
  if (!code.includes('createRequire')) return code;
  const calls = (await withoutComments(code, file)).matchAll(REQUIRE_CALL);
  const specifiers = Array.from(calls, (match) => REQUIRED + match[2]!);
  return [code, ...specifiers.map((each) => `import(${JSON.stringify(each)});`)].join('\n');
}

async function withNodeTarget(each: Import, bundler: PluginBuild): Promise<Import> {
  const { path: target, external } = await bundler.resolve(each.specifier, {
    kind: each.kind as ImportKind,
    resolveDir: path.dirname(each.importer),
  });
  if (target === '' || external || target === each.target) return each;
  return { ...each, target, isEsModule: await isEsModuleFile(target, bundler) };
}

/** Like Node.js, this goes by the syntax unless the file is declared to be an ES module. */
async function isEsModuleFile(file: string, { esbuild }: PluginBuild): Promise<boolean> {
  if (isDeclaredEsModule(file)) return true;
  const built = await esbuild
    .build({ entryPoints: [file], format: 'esm', write: false, metafile: true, logLevel: 'silent' })
    .catch(() => undefined);
  return Object.values(built?.metafile.inputs ?? {}).some(({ format }) => format === 'esm');
}

/** Runs the bundler only for what its plugins record. An error in one file does not stop it. */
async function scan(contents: string, options: BuildOptions): Promise<void> {
  const { build } = await import('esbuild');
  try {
    await build({
      stdin: { contents },
      bundle: true,
      write: false,
      format: 'esm',
      platform: 'node',
      logLevel: 'silent',
      ...NODE_CONDITIONS,
      ...options,
    });
  } catch (error) {
    if (failedFiles(error).length === 0) throw error;
  }
}
