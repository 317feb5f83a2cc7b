/** Has the local Python, if there is one, look for syntax errors. It runs none of the user's code. */
import { versionFits } from '../../core/lib/version-range.ts';
import { tryOr } from '../../errors.ts';
import { runProgram } from '../../process/run-program.ts';
import type { PythonBundle } from './bundle.ts';

export interface SyntaxProblem {
  /** The path of the file in the bundle. */
  readonly file: string;
  /** The file, line, message and source line. */
  readonly text: string;
  /** The version of the Python that found the problem. */
  readonly version: string;
}

const CHECK_MS = 20_000;
const OLDEST = '>=3.9';

const CHECKER = `
import json, sys, warnings
warnings.simplefilter("ignore")
errors = []
for name, text in json.loads(sys.stdin.buffer.read())["files"].items():
    try:
        compile(text.encode(), name, "exec", dont_inherit=True)
    except SyntaxError as error:
        errors.append([name, error.lineno or 1, type(error).__name__ + ": " + error.msg])
print(json.dumps({"version": "%d.%d.%d" % sys.version_info[:3], "errors": errors}))
`;

interface Checked {
  readonly version: string;
  readonly errors: readonly (readonly [file: string, line: number, message: string])[];
}

/**
 * Returns the first error of each file. There are none if no suitable Python is installed, because
 * an older one would refuse newer syntax.
 * @param ranges The versions of Python that the modules require.
 */
export async function syntaxProblems(
  bundle: PythonBundle,
  ranges: readonly string[],
): Promise<SyntaxProblem[]> {
  const checked = await check(bundle.source);
  if (checked === undefined) return [];
  const { version, errors } = checked;
  // This is the lower bound in a PEP 723 block.
  const [, least] =
    /^# requires-python *= *["'][>=~ ]+([\d.]*\d)/m.exec(bundle.files[bundle.entry]!) ?? [];
  const wanted = [OLDEST, ...ranges, least === undefined ? '*' : `>=${least}`];
  if (!wanted.every((range) => versionFits(version, range))) return [];
  return errors.map(([file, line, message]) => {
    const excerpt = bundle.files[file]?.split('\n')[line - 1]?.trim().slice(0, 120) ?? '';
    return { file, version, text: `${file}:${line} ${message}\n  ${excerpt}` };
  });
}

async function check(bundle: string): Promise<Checked | undefined> {
  // `-I` and `-S` keep the current directory and installed packages from running any code.
  const argv = ['python3', '-I', '-S', '-c', CHECKER] as const;
  const { ok, stdout } = await runProgram({ argv, input: bundle, timeoutMs: CHECK_MS });
  return tryOr(() => (ok ? (JSON.parse(stdout) as Checked) : undefined), undefined);
}
