/**
 * Stands in for imports of `skein` in a bundle. A file may contain both a pipeline and its functions,
 * and the builder is not needed where the functions run.
 */
import type { Message, Plugin } from 'esbuild';
import { errorCodes } from '../../../errors.ts';

const NAMESPACE = 'skein-builder-stub';

/** This text is part of cache keys and request keys, so it must not change. */
const BUILDER =
  'export const definePipeline = (definition) => definition;\nexport const defineModule = (definition) => definition;\n';

/** The function's process has a `SkeinError` class of its own, for the reason of an abort. */
const ERRORS = `export class SkeinError extends Error {
  constructor(code, message, data = {}, options) {
    super(message, options);
    Object.assign(this, { name: 'SkeinError', code, data });
  }
  static [Symbol.hasInstance](error) {
    const isFromNode = this === SkeinError && error instanceof Error && error.name === 'SkeinError';
    return isFromNode || super[Symbol.hasInstance](error);
  }
}
export function isSkeinError(error, code) {
  return error instanceof SkeinError && (code === undefined || error.code === code);
}
export const errorCodes = ${JSON.stringify(errorCodes)};
`;

interface Result {
  readonly code: string;
  readonly warnings: readonly Message[];
}

export class SkeinStub {
  #contents = BUILDER;
  #isImported = false;

  readonly plugin: Plugin = {
    name: NAMESPACE,
    setup: (bundler) => {
      bundler.onResolve({ filter: /^skein$/ }, () => ({ path: 'skein', namespace: NAMESPACE }));
      bundler.onLoad({ filter: /.*/, namespace: NAMESPACE }, () => {
        this.#isImported = true;
        return { contents: this.#contents, loader: 'js' };
      });
    },
  };

  /** Builds with the builder's functions alone, and again with the errors if those may be missed. */
  async build<T extends Result>(run: () => Promise<T>): Promise<T> {
    try {
      const result = await run();
      if (!this.#isImported || !missesErrors(result)) return result;
    } catch (error) {
      if (!this.#isImported) throw error;
    }
    this.#contents = BUILDER + ERRORS;
    return run();
  }
}

/** A named import that is missing fails the build, but `import * as` and `require` do not. */
function missesErrors({ code, warnings }: Result): boolean {
  const names = /\b(?:isSkeinError|SkeinError|errorCodes)\b/;
  if (warnings.some(({ id, text }) => id === 'import-is-undefined' && names.test(text)))
    return true;
  return /\bdefineModule: ?\(\) ?=>/.test(code) && names.test(code);
}
