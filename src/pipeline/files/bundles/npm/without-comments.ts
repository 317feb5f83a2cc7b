/** Prepares a script for a search, in which a comment must not count as code. */
import { isTypeScript } from './installed.ts';

/** Returns the text unchanged if it cannot be parsed. */
export async function withoutComments(text: string, file: string): Promise<string> {
  const { transform } = await import('esbuild');
  const stripped = await transform(text, {
    loader: isTypeScript(file) ? 'ts' : 'js',
    minifyWhitespace: true,
    legalComments: 'none',
    charset: 'utf8',
  }).catch(() => undefined);
  return stripped?.code ?? text;
}
