/** A child process that locks and releases data directories at its parent's request. */
import { acquireDataDir, type DataDir } from '../../../src/io/data-dir/data-dir.ts';
import { isSkeinError } from '../../../src/errors.ts';

let held: DataDir | undefined;

export type Request =
  | { readonly type: 'acquire'; readonly dataDir?: string }
  | { readonly type: 'release' };
/** The `slot` and `path` of the locked directory, or the error. */
export type Answer =
  | { readonly path: string; readonly slot: number | undefined }
  | { readonly code: string };

process.on('message', (request: Request) => {
  if (request.type === 'release') {
    held?.release();
    held = undefined;
    process.send?.({ code: 'RELEASED' } satisfies Answer);
    return;
  }
  acquireDataDir(request.dataDir === undefined ? {} : { dataDir: request.dataDir }).then(
    (dir) => {
      held = dir;
      process.send?.({ path: dir.path, slot: dir.slot } satisfies Answer);
    },
    (error: unknown) =>
      process.send?.({ code: isSkeinError(error) ? error.code : String(error) } satisfies Answer),
  );
});
process.on('disconnect', () => process.exit());
process.send?.({ code: 'READY' } satisfies Answer);
