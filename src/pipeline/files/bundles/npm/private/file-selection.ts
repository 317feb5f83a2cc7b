/** Selects the files of each package that are sent, and keeps its credentials on this machine. */
import path from 'node:path';
import { statSync } from '../../../../disk.ts';
import type { ImportGraph } from '../import-graph.ts';
import { filesOf, packageFile, type PackageFile } from '../installed.ts';
import type { SentFiles } from '../sent-files.ts';
import { looksLikeCredential } from './credentials.ts';
import { fileWarnings, type ReportedFile } from './file-warnings.ts';
import { Origins } from './origins.ts';
import { PackagePolicy } from './package-policy.ts';
import { PrivatePaths } from './private-paths.ts';
import { sendOrWithhold } from './send-or-withhold.ts';

export class FileSelection {
  readonly #sent: SentFiles;
  readonly #origins: Origins;
  readonly #privatePaths: PrivatePaths;
  /** The paths by which each package's modules are opened, by its directory. */
  readonly #routes: ReadonlyMap<string | undefined, string[]>;
  readonly #reported: ReportedFile[] = [];

  constructor(sent: SentFiles, graph: ImportGraph) {
    const importers = new Set(graph.imports.map(({ importer }) => path.dirname(importer)));
    const routes = sent.imports.flatMap(({ found }) => found?.route ?? []);
    this.#sent = sent;
    this.#origins = new Origins([...importers, ...sent.packages.keys()]);
    this.#privatePaths = new PrivatePaths(path.dirname(graph.entryPoint));
    this.#routes = Map.groupBy(new Set([...sent.modules, ...routes]), sent.ownerOf);
  }

  async *ofPackage(directory: string): AsyncGenerator<PackageFile> {
    const origin = this.#origins.of(directory);
    const routes = (this.#routes.get(directory) ?? []).filter(
      (each) => each !== this.#sent.importedEntryPoint,
    );
    const policy = new PackagePolicy(directory, origin, routes, this.#privatePaths);
    for (const file of filesOf(directory, (name) => policy.keepsHidden(name))) {
      if (file.source === this.#sent.importedEntryPoint) continue;
      const { privatePart, ...facts } = await policy.factsOf(file);
      const outcome = sendOrWithhold(facts);
      if (outcome !== 'send' && outcome !== 'omit') {
        const name = outcome === 'send-private' ? privatePart! : file.name;
        this.#reported.push({ directory: origin ?? directory, isPackage: true, name, outcome });
      }
      if (outcome !== 'withhold' && outcome !== 'omit') yield file;
    }
  }

  /** Returns a file outside all packages that sent code imports. */
  async loose(source: string): Promise<PackageFile> {
    const [directory, name] = [path.dirname(source), path.basename(source)];
    const file = packageFile(name, source, statSync(source));
    const outcome = sendOrWithhold({
      rule: undefined,
      isPrivate: (await this.#privatePaths.privatePart(directory, name)) !== undefined,
      isCredential: looksLikeCredential(file),
      use: 'imported',
      isBuildOutput: false,
    });
    if (outcome !== 'send' && outcome !== 'omit')
      this.#reported.push({ directory, isPackage: false, name, outcome });
    return file;
  }

  warnings(): string[] {
    return fileWarnings(this.#reported);
  }
}
