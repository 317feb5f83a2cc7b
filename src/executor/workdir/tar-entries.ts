/**
 * Visits the entries of a tar stream. The output of `tar -t` cannot be used, because its escaping
 * depends on the implementation and the locale.
 */
import { posix } from 'node:path';
import type { Header } from 'tar-stream';

export interface TarVisitor {
  /** Starts an entry. The path of the archive's root is ''. */
  entry(path: string, isDirectory: boolean): void;
  /** Receives the next bytes of the current entry. */
  content?(bytes: Buffer): void;
  end?(): void;
}

/** Returns a stream that shows the archive that is written to it to `visitor`. */
export async function tarSink(visitor: TarVisitor): Promise<NodeJS.WritableStream> {
  const { default: tar } = await import('tar-stream');
  const sink = tar.extract();
  sink.on('entry', (header, content, next) => {
    visitor.entry(pathOf(header), header.type === 'directory');
    content.on('data', (bytes) => visitor.content?.(bytes as Buffer));
    content.on('end', () => {
      visitor.end?.();
      next();
    });
  });
  return sink;
}

/** bsdtar stores a sparse file under a made-up name, and its real one in a pax field. */
function pathOf({ name, pax }: Header): string {
  const fields = pax as Record<string, string> | null;
  return posix.resolve('/', fields?.['GNU.sparse.name'] ?? name).slice(1);
}

/** Collects the paths in an archive. */
export class TarNames implements TarVisitor {
  /** The paths of all entries but directories. */
  readonly files: string[] = [];
  readonly folders: string[] = [];

  entry(path: string, isDirectory: boolean): void {
    if (path !== '') (isDirectory ? this.folders : this.files).push(path);
  }
}
