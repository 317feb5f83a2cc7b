/**
 * Translates setup actions such as `actions/setup-node` into `requires: tools`. The tool must
 * already be installed on the node.
 */
import { isVersionRange } from '../../../core/lib/version-range.ts';
import type { InputNode } from '../../text/input.ts';
import { quote } from '../../text/problems.ts';
import { at, itemsOf, markRead, textOf } from '../yaml-access.ts';
import { noNote, type Hints } from '../notes.ts';
import { readSetupCache } from './caches.ts';
import { comments, type ActionStep, type JobSettings } from './action-step.ts';
import { literalOf } from './shells.ts';

interface Setup {
  readonly tool: string;
  /** The `with` key that holds the tool's version. */
  readonly version: string;
}

export const setups: Readonly<Record<string, Setup>> = {
  'actions/setup-node': { tool: 'node', version: 'node-version' },
  'actions/setup-python': { tool: 'python3', version: 'python-version' },
  'actions/setup-go': { tool: 'go', version: 'go-version' },
  'actions/setup-java': { tool: 'java', version: 'java-version' },
  'actions/setup-dotnet': { tool: 'dotnet', version: 'dotnet-version' },
  'actions-rs/toolchain': { tool: 'cargo', version: 'toolchain' },
  'astral-sh/setup-uv': { tool: 'uv', version: 'version' },
  'azure/setup-helm': { tool: 'helm', version: 'version' },
  'azure/setup-kubectl': { tool: 'kubectl', version: 'version' },
  'denoland/setup-deno': { tool: 'deno', version: 'deno-version' },
  'dtolnay/rust-toolchain': { tool: 'cargo', version: 'toolchain' },
  'erlef/setup-beam': { tool: 'erl', version: 'otp-version' },
  'gradle/actions/setup-gradle': { tool: 'gradle', version: 'gradle-version' },
  'gradle/gradle-build-action': { tool: 'gradle', version: 'gradle-version' },
  'hashicorp/setup-terraform': { tool: 'terraform', version: 'terraform_version' },
  'oven-sh/setup-bun': { tool: 'bun', version: 'bun-version' },
  'pnpm/action-setup': { tool: 'pnpm', version: 'version' },
  'ruby/setup-ruby': { tool: 'ruby', version: 'ruby-version' },
  'shivammathur/setup-php': { tool: 'php', version: 'php-version' },
  'subosito/flutter-action': { tool: 'flutter', version: 'flutter-version' },
};

const INSTALLED = 'the module uses the tool installed on the node; configure it there';

const hints: Hints = {
  // Nothing is downloaded, so checking for newer versions and authenticating do not matter.
  'check-latest': noNote,
  token: noNote,
  cache: 'set `cache: { key, paths }` for the download directory of the tool',
  'registry-url': 'write .npmrc in a command, or on the nodes',
  '*': INSTALLED,
};

export function readSetup(name: string, given: ActionStep, into: JobSettings): string[] {
  const { step, job, notes, value } = given;
  const { tool, version } = setups[name]!;
  const node = at(step, 'with', version);
  const file = at(step, 'with', `${version}-file`);
  // A setup action can install several versions, one per line. The last one is the default.
  const written = textOf(node)?.trim().split('\n').at(-1)?.trim() ?? '*';
  const range = rangeOf(literalOf(written, [job, given.root]), job, (text) =>
    value(text, node ?? step),
  );
  const known = into.tools.get(tool);
  if (known === undefined || known === '*') into.tools.set(tool, range ?? '*');
  const lost =
    range === undefined
      ? notes.add(
          node ?? step,
          `the ${tool} version ${quote(written)} is not a version range`,
          'any version is accepted until you set a range such as ">=3" under `requires: tools`',
        )
      : node === undefined && file !== undefined
        ? notes.add(
            file,
            `the ${tool} version file ${quote(textOf(file) ?? '')} is ignored`,
            'any version is accepted until you set a range such as ">=3" under `requires: tools`',
          )
        : undefined;
  readSetupCache(tool, given, into);
  const options = at(step, 'with');
  const more = notes.unread(options, hints, name);
  markRead(options);
  return comments([...(lost === undefined ? [] : [lost]), ...more]);
}

const anyVersion = /^(?:\*|latest|stable|current|node|lts\/.*|lts|)$/i;

/**
 * Converts a requested tool version into a version range. Returns undefined if that is not
 * possible.
 */
function rangeOf(
  written: string,
  job: InputNode,
  value: (text: string) => string,
): string | undefined {
  if (anyVersion.test(written)) return '*';
  if (isVersionRange(written)) return written;
  const key = /^\$\{\{\s*matrix\.([\w-]+)\s*\}\}$/.exec(written)?.[1];
  if (key === undefined) return undefined;
  const matrix = at(job, 'strategy', 'matrix');
  const values = [
    ...itemsOf(at(matrix, key)),
    ...itemsOf(at(matrix, 'include')).flatMap((each) => at(each, key) ?? []),
  ].map((each) => textOf(each) ?? '');
  if (values.length === 0) return undefined;
  if (values.every((text) => anyVersion.test(text))) return '*';
  return values.every((text) => isVersionRange(text)) ? value(written) : undefined;
}
