/** Selects the files of each package that are sent, and keeps its private ones on this machine. */
import path from 'node:path';
import { statSync } from '../../../../disk.ts';
import type { ImportGraph } from '../import-graph.ts';
import { filesOf, isScript, packageFile, type PackageFile } from '../installed.ts';
import type { SentFiles } from '../sent-files.ts';
import { looksLikeCredential } from './credentials.ts';
import { fileMessages, PrivateFilesError, type ReportedFile } from './file-messages.ts';
import { Origins } from './origins.ts';
import { ownRulesOf, PackagePolicy } from './package-policy.ts';
import { PrivatePaths } from './private-paths.ts';
import { sendOrWithhold, type FileOutcome } from './send-or-withhold.ts';

const REFUSING: ReadonlySet<FileOutcome> = new Set(['undecided', 'contradicted']);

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
    const files = Array.from(filesOf(directory, (name) => policy.keepsHidden(name))).filter(
      ({ source }) => source !== this.#sent.importedEntryPoint,
    );
    for (const facts of await policy.factsOf(files)) {
      const outcome = sendOrWithhold(facts);
      const name = facts.use === 'imported' ? facts.file.name : facts.part;
      if (outcome !== 'send' && outcome !== 'omit')
        this.#reported.push({ directory: origin ?? directory, name, outcome });
      if (outcome === 'send' || outcome === 'send-despite-rule') yield facts.file;
    }
  }

  /** Returns a file outside all packages that sent code imports. */
  async loose(source: string): Promise<PackageFile> {
    const [directory, name] = [path.dirname(source), path.basename(source)];
    const file = packageFile(name, source, statSync(source));
    const isCredential = looksLikeCredential(file);
    const outcome = sendOrWithhold({
      rule: ownRulesOf(directory).asksFor(name) ? 'send' : undefined,
      isPrivate:
        (isCredential && this.#privatePaths.isStray(directory)) ||
        (await this.#privatePaths.has(directory, name)),
      isCredential,
      use: 'imported',
      isBuildOutput: isScript(name) && (await this.#privatePaths.has(directory, '.')),
    });
    if (outcome !== 'send' && outcome !== 'omit') this.#reported.push({ directory, name, outcome });
    return file;
  }

  /**
   * Returns the warnings about all selected files.
   * @throws PrivateFilesError
   */
  finish(): string[] {
    const refused = this.#reported.filter(({ outcome }) => REFUSING.has(outcome));
    if (refused.length > 0) throw new PrivateFilesError(refused);
    return fileMessages(this.#reported);
  }
}
