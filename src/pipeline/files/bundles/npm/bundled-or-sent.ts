/**
 * Decides for each import of bundled code whether its file is bundled too, or loaded from the sent
 * files. The decision goes by the resolved file, whatever name or path the import uses.
 */
import { importKey, type Import } from './import-graph.ts';
import { isTypeScript, packageNameOf } from './installed.ts';
import { linksInNode, needsBundler } from './loadable.ts';
import { sentFilesOf, type SentFiles } from './sent-files.ts';
import type { Survey, Suspect } from './survey.ts';

/** An import by which bundled code loads a sent file. */
export interface Entry extends Import {
  /** Whether the file that the bundler would choose is an ES module. */
  readonly isBundledAsEsModule: boolean;
  /** Whether an ES module is loaded with `require`, so that it runs in its turn. */
  readonly isRequired?: boolean;
  /** Whether that module has a default export. */
  readonly hasDefault?: boolean;
}

export interface Division {
  readonly sent: SentFiles;
  readonly entries: readonly Entry[];
}

/** What is known about a file that travels with a package, and that bundled code imports too. */
interface Facts {
  /** Whether sent code imports it, so that a bundled copy would be a second instance. */
  readonly isShared: boolean;
  /** Whether Node.js can parse and link it. */
  readonly links: boolean;
  /** Whether Node.js would fail on an import that it makes later, or may not run it everywhere. */
  readonly prefersBundler: boolean;
}

function bundledOrSent({ isShared, links, prefersBundler }: Facts): 'bundled' | 'sent' {
  if (!links) return 'bundled';
  return isShared || !prefersBundler ? 'sent' : 'bundled';
}

/** @param roots The packages that are sent. The user's imports of them have been judged already. */
export async function divideFiles(roots: readonly Suspect[], survey: Survey): Promise<Division> {
  const entries = new Map<string, Entry>();
  const add = (entry: Entry): void => void entries.set(importKey(entry), entry);
  for (const entry of await entriesFor(
    roots.flatMap(({ imports }) => imports),
    survey,
  ))
    add(entry);
  // A file that moves out of the bundle takes its own imports along, which others may share.
  for (;;) {
    const sent = await sentFilesOf(roots, [...entries.values()], survey);
    const further = await furtherEntries(sent, entries, survey);
    if (further.length === 0) return { sent, entries: [...entries.values()] };
    for (const entry of further) add(entry);
  }
}

/** Returns more imports that must load sent files, or none if the division is complete. */
async function furtherEntries(
  sent: SentFiles,
  entries: ReadonlyMap<string, Entry>,
  survey: Survey,
): Promise<Entry[]> {
  const bundled = new Set<string>();
  for (;;) {
    const candidates = await entriesFor(undecidedImports(sent, survey, entries, bundled), survey);
    const facts = await factsOf(candidates, sent, survey);
    const further = candidates.filter((_, at) => bundledOrSent(facts[at]!) === 'sent');
    if (further.length > 0 || candidates.length === 0) return further;
    // These files stay in the bundle, so their own imports come next.
    for (const entry of candidates) bundled.add(importKey(entry));
  }
}

async function entriesFor(imports: readonly Import[], survey: Survey): Promise<Entry[]> {
  const resolved = await survey.node.resolve(imports);
  return resolved.map((each, at) => ({ ...each, isBundledAsEsModule: imports[at]!.isEsModule }));
}

/** Returns the imports of bundled code that lead to a sent file, and have not been decided. */
function undecidedImports(
  { modules, ownerOf }: SentFiles,
  { graph }: Survey,
  entries: ReadonlyMap<string, Entry>,
  bundled: ReadonlySet<string>,
): Import[] {
  const isTravelling = (file: string): boolean =>
    file !== graph.entryPoint && (modules.has(file) || ownerOf(file) !== undefined);
  const undecided: Import[] = [];
  graph.reachedFrom([graph.entryPoint], (each) => {
    if (entries.has(importKey(each))) return false;
    if (bundled.has(importKey(each)) || !isTravelling(each.target)) return true;
    undecided.push(each);
    return false;
  });
  return undecided;
}

async function factsOf(
  entries: readonly Entry[],
  { modules, roots }: SentFiles,
  survey: Survey,
): Promise<Facts[]> {
  const name = roots[0]!.name;
  // Nearly always all files link, which one process can confirm.
  const allLink = await linksInNode(name, entries);
  const facts: Facts[] = [];
  for (const entry of entries) {
    const { target, specifier } = entry;
    const isShared = modules.has(target);
    const links = allLink || (await linksInNode(name, [entry]));
    // Not every version of Node.js runs TypeScript.
    const isSource = isTypeScript(target) && packageNameOf(specifier) === undefined;
    const isAsked = links && !isShared;
    const prefersBundler = isAsked && (isSource || (await needsBundler(name, [entry], survey)));
    facts.push({ isShared, links, prefersBundler });
  }
  return facts;
}
