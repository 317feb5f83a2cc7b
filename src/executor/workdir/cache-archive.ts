/**
 * Packs and unpacks a dependency cache as a tar archive, compressed with zstd if Node.js supports
 * it. It uses the system's `tar`, which handles 50,000 small files in a tenth of the time of any
 * npm package, and preserves things that outputs cannot contain, such as symlinks that point
 * outside the working directory.
 */
import { createReadStream, createWriteStream } from 'node:fs';
import { lstat, open, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { Transform, Writable, type Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import zlib from 'node:zlib';
import { globOf, GlobSearch } from '../../pipeline/files/glob.ts';
import { failureText, type Program } from '../../process/run-program.ts';
import { asModuleSees } from '../shared/fixed-path.ts';
import { runLimited, type HelperLimits } from '../process/cgroups/limited-program.ts';
import {
  appendOrigin,
  contentLengthOf,
  type CacheOrigin,
  type OriginFile,
} from './cache-origin.ts';
import { EncodedMentions } from './encoded-mentions.ts';
import { namedPath } from './find-outputs.ts';
import { tarSink, type TarVisitor } from './tar-entries.ts';
import type { ExecutionDirectory } from './working-directory.ts';
import { grantAccess, handOver, takeBack } from './isolation/hand-over.ts';
import { isolation } from './isolation/module-user.ts';
import { listPinned } from './isolation/pinned-files.ts';
import { confined } from './isolation/helper.ts';

/** The magic number at the start of a zstd file. */
const ZSTD_MARK = 0xfd2fb528;
const PIPE_BYTES = 1024 * 1024;
/** The limit on the total length of the file names on tar's command line. */
const NAMES_LENGTH_MAX = 100_000;
const MESSAGE_LENGTH_MAX = 500;
/** The end of a working directory's path in versions that did not record a cache's origin. */
const OLD_DIRECTORY = /s-[0-9a-f]+[/\\]+x\d+[/\\]+(?:work|in)/;
/** A mention of a directory is found even if it spans two chunks, up to this length. */
const MENTION_BYTES_MAX = 128;
const HUNG_UP = new Set(['ERR_STREAM_PREMATURE_CLOSE', 'EPIPE', 'ECONNRESET', 'ENOTCONN']);

/**
 * Creates the archive and returns '', or returns the reason it could not and leaves no file. Never
 * rejects.
 * @param place Its `prefix` is the directory of the module's packages.
 * @param files The files from which the cache was built.
 * @param report Receives a remark for each pattern that passed over hidden files.
 */
export async function packCache(
  place: Pick<ExecutionDirectory, 'path' | 'work' | 'fixedRoot'> & Pick<CacheOrigin, 'prefix'>,
  patterns: readonly string[],
  files: readonly OriginFile[],
  archive: string,
  over: AbortSignal,
  report?: (remark: string) => void,
  limits?: HelperLimits,
): Promise<string> {
  const { work, prefix, fixedRoot } = place;
  const directory = asModuleSees(place.path, fixedRoot);
  try {
    const names = await namesOf(work, patterns, report);
    if (names.length === 0) return `no file matches ${patterns.join(', ')}`;
    if (names.join(' ').length > NAMES_LENGTH_MAX)
      return "too many files match the cache's paths: list their directory instead";
    // The directory's own name is unique, and is also part of its path with symlinks resolved.
    const name = path.basename(directory);
    const prefixEnd = prefix && Buffer.from(prefix).subarray(-MENTION_BYTES_MAX);
    const pack = async (...options: readonly string[]): Promise<CacheOrigin> => {
      const search = new Search((bytes) => bytes.includes(name));
      const packages = new Search((bytes) => prefixEnd !== undefined && bytes.includes(prefixEnd));
      await tar(['-c', ...options, '-f', '-', '-C', work, ...names], over, limits, {
        output: (output) =>
          pipeline([
            output,
            search,
            packages,
            compressing(),
            createWriteStream(archive, { mode: 0o600 }),
          ]),
      });
      const isBound =
        search.isFound ||
        fixedRoot !== undefined ||
        (await visitCache(archive, new EncodedMentions(name), over)).isFound;
      return { directory, isBound, files, ...(packages.isFound && { prefix }) };
    };
    // Only the pax format keeps fractions of seconds, which make compares. BusyBox cannot write it.
    await appendOrigin(archive, await pack('--format=pax').catch(() => pack()));
    return '';
  } catch (error) {
    await rm(archive, { force: true }).catch(() => undefined);
    return over.aborted ? 'the module was stopped before the cache was packed' : messageOf(error);
  }
}

/** Unpacks the archive into `work`. If it throws, some files may already have been unpacked. */
export async function unpackCache(
  work: string,
  archive: string,
  over: AbortSignal,
  limits?: HelperLimits,
): Promise<void> {
  const undoing = await decompressing(archive);
  grantAccess(path.dirname(work), 'enter');
  await handOver(work);
  const content = readContent(archive);
  // Do not restore owners (-o), because the archive may come from another node.
  await tar(['-x', '-o', '-f', '-', '-C', work], over, limits, {
    input: (input) =>
      pipeline([content, ...undoing, input]).catch((error: NodeJS.ErrnoException) => {
        // tar may close its input as soon as it has read the end marker. Its exit code shows
        // whether it succeeded.
        if (!HUNG_UP.has(error.code ?? '')) throw error;
      }),
  }).finally(() => content.destroy());
  await takeBack(work);
}

/** Shows the entries of an archive to `visitor`, and returns it. Throws if the archive is damaged. */
export async function visitCache<Visitor extends TarVisitor>(
  archive: string,
  visitor: Visitor,
  over: AbortSignal,
): Promise<Visitor> {
  const undoing = await decompressing(archive);
  const sink = await tarSink(visitor);
  await pipeline([readContent(archive), ...undoing, sink], { signal: over });
  return visitor;
}

/** Whether an archive without a record of its origin mentions the directory that it was built in. */
export async function mentionsOldDirectory(archive: string, over: AbortSignal): Promise<boolean> {
  const undoing = await decompressing(archive);
  const search = new Search((bytes) => OLD_DIRECTORY.test(bytes.toString('latin1')));
  const sink = new Writable({ write: (_chunk, _encoding, done) => done() });
  const bytes = readContent(archive);
  await pipeline([bytes, ...undoing, search, sink], { signal: over });
  return search.isFound;
}

/** Passes bytes through, and notes whether they contain a match. */
class Search extends Transform {
  isFound = false;
  readonly #matches: (bytes: Buffer) => boolean;
  /** The last bytes that have passed. */
  #last: Buffer = Buffer.alloc(0);

  constructor(matches: (bytes: Buffer) => boolean) {
    super();
    this.#matches = matches;
  }

  override _transform(
    chunk: Buffer,
    _encoding: string,
    done: (error: null, chunk: Buffer) => void,
  ) {
    const seam = Buffer.concat([this.#last, chunk.subarray(0, MENTION_BYTES_MAX)]);
    this.isFound ||= this.#matches(seam) || this.#matches(chunk);
    this.#last = (chunk.length > MENTION_BYTES_MAX ? chunk : seam).subarray(-MENTION_BYTES_MAX);
    done(null, chunk);
  }
}

async function tar(
  args: readonly string[],
  over: AbortSignal,
  limits: HelperLimits | undefined,
  streams: Pick<Program, 'input' | 'output'>,
): Promise<void> {
  const program: Program = {
    ...streams,
    argv: ['tar', ...args],
    // tar stays in the supervisor's process group, so that signals to that group reach it.
    mode: 'foreground',
    timeoutMs: Infinity,
    signal: over,
  };
  const result = await runLimited(confined(program, isolation()), limits);
  if ('error' in result) throw result.error;
  if (!result.ok) throw new Error(`tar: ${failureText(result).slice(0, MESSAGE_LENGTH_MAX)}`);
}

/**
 * Expands the patterns to paths in the working directory. The `./` prefix stops tar from reading a
 * name as an option.
 */
async function namesOf(
  work: string,
  patterns: readonly string[],
  report?: (remark: string) => void,
): Promise<string[]> {
  const names = new Set<string>();
  const search = new GlobSearch(work, (directory) => listPinned(work, directory));
  const searched: string[] = [];
  for (const pattern of patterns) {
    const named = namedPath(pattern);
    if (named !== undefined && (await isThere(path.join(work, named)))) names.add(named);
    else {
      searched.push(pattern);
      for await (const [name] of search.find(globOf(pattern))) names.add(name);
    }
  }
  // tar packs a directory with everything in it.
  const isMissing = (name: string): boolean =>
    !names.has(name) && (name === '' || isMissing(name.replace(/\/?[^/]*$/, '')));
  for (const pattern of searched) {
    const notice = await search.hiddenNotice(globOf(pattern), isMissing);
    if (notice !== '') report?.(`the cache of ${pattern} ${notice}`);
  }
  return Array.from(names, (name) => `./${name}`);
}

async function isThere(file: string): Promise<boolean> {
  return lstat(file).then(
    () => true,
    () => false,
  );
}

/** Uses the fastest zstd level. The next levels take 50 % longer and save only 10 % more. */
function compressing(): zlib.ZstdCompress {
  const params = { [zlib.constants.ZSTD_c_compressionLevel]: 1 };
  return zlib.createZstdCompress({ chunkSize: PIPE_BYTES, params });
}

function readContent(archive: string): Readable {
  const end = contentLengthOf(archive) - 1;
  return createReadStream(archive, { highWaterMark: PIPE_BYTES, end });
}

async function decompressing(archive: string): Promise<zlib.ZstdDecompress[]> {
  if ((await firstWord(archive)) !== ZSTD_MARK) return [];
  return [zlib.createZstdDecompress({ chunkSize: PIPE_BYTES })];
}

async function firstWord(file: string): Promise<number> {
  if ((await stat(file)).size < 4) return 0;
  const handle = await open(file);
  try {
    const { buffer } = await handle.read(Buffer.alloc(4), 0, 4, 0);
    return buffer.readUInt32LE(0);
  } finally {
    await handle.close();
  }
}

function messageOf(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  return code === 'ENOENT' && message.includes('spawn')
    ? '`tar` is not installed on this node'
    : message;
}
