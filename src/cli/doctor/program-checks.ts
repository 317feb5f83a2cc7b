/** The checks of `skein doctor` that run the programs that modules depend on. */
import { tmpdir } from 'node:os';
import {
  ENGINE_TOOL,
  FIXED_PATH_TOOL,
  PACKAGES_TOOL,
  SANDBOX_TOOL,
} from '../../core/cell/spec/builtin-tools.ts';
import { GPU_PROBE } from '../../core/plan/explain/probe-failures.ts';
import { fixedPathRemedy } from '../../core/text/fixed-path-remedy.ts';
import { probeFixedPath } from '../../executor/capabilities/fixed-path.ts';
import { canSandbox } from '../../executor/capabilities/bubblewrap.ts';
import { probeGpus } from '../../executor/capabilities/gpus/probe.ts';
import {
  findMicromamba,
  hasMicromamba,
  MICROMAMBA_ADVICE,
} from '../../executor/capabilities/micromamba.ts';
import { findTool, probeToolVersion, standardTools } from '../../executor/capabilities/tools.ts';
import { probeEngine } from '../../executor/capabilities/container-engine.ts';
import { fail, pass, skip, warn, type Check } from './check.ts';
import { isSharePath } from '../../core/cell/spec/shares/share-path.ts';

/**
 * @param named The tools that the node is configured to offer.
 * @param reported The failed probes of the running node, whose environment may differ from ours.
 */
export async function programChecks(
  named: readonly string[],
  path: string,
  reported: Readonly<Record<string, string>>,
): Promise<Check[]> {
  const errors = new Map<string, string>();
  const record = (probe: string) => (error: string) => errors.set(probe, error);
  const names = [...new Set([...standardTools, ...named])];
  const podman = findTool('podman', path);
  const [versions, bash] = await Promise.all([
    Promise.all(
      names.map((name) => probeToolVersion(name, path, named.includes(name), record(name))),
    ),
    probeToolVersion('bash', path, false),
    canSandbox(path, record(SANDBOX_TOOL)),
    hasMicromamba(path, record(PACKAGES_TOOL)),
    probeGpus(['auto'], record(GPU_PROBE)),
    // Docker is among the standard tools.
    podman === undefined ? undefined : probeEngine(podman, record(ENGINE_TOOL)),
  ]);
  const found = names.filter((_name, at) => versions[at] !== undefined);
  return [
    toolsCheck(named, found),
    ...[...errors.values()]
      .sort()
      .map((error) =>
        warn('probe', error, 'Modules that need it do not run on this host until it works.'),
      ),
    ...Object.entries(reported)
      .filter(([probe]) => !isSharePath(probe) && probe !== FIXED_PATH_TOOL)
      .filter(([probe]) => !errors.has(probe) && !(probe === ENGINE_TOOL && errors.has('docker')))
      .map(([, error]) =>
        warn(
          'probe',
          `in the running node, ${error}`,
          "If you have corrected this, restart the node. Otherwise compare its environment with your shell's.",
        ),
      ),
    ...bashChecks(bash ?? ''),
    ...(errors.has(PACKAGES_TOOL) ? [] : [packagesCheck(path)]),
    await fixedPathCheck(reported[FIXED_PATH_TOOL]),
  ];
}

/** Most pipelines do not need the path, so its lack is no warning. */
async function fixedPathCheck(reported: string | undefined): Promise<Check> {
  const support = reported === undefined ? await probeFixedPath(tmpdir()) : { problem: reported };
  return 'kind' in support
    ? pass('fixed-path', 'modules can run in /skein/work')
    : skip(
        'fixed-path',
        `modules with this key wait for another node, because ${support.problem} (${fixedPathRemedy(process.platform)})`,
      );
}

function packagesCheck(path: string): Check {
  if (process.platform === 'win32') return skip('packages', 'they need Linux or macOS');
  const file = findMicromamba({ ...process.env, PATH: path });
  return file === undefined
    ? skip('packages', `modules with \`packages\` need micromamba. ${MICROMAMBA_ADVICE}`)
    : pass('packages', `installed with ${file}`);
}

function toolsCheck(named: readonly string[], found: readonly string[]): Check {
  const missing = named.filter((name) => !found.includes(name));
  if (missing.length > 0)
    return fail(
      'tools',
      `missing or not working: ${missing.join(', ')}`,
      'Install each one in a directory on the PATH, or remove it from the `tool` option.',
    );
  return pass(
    'tools',
    found.length === 0 ? 'none of the common tools is on the PATH' : found.join(', '),
  );
}

function bashChecks(version: string): Check[] {
  if (!/^[23]\./.test(version)) return [];
  return [
    warn(
      'bash',
      `bash ${version} does not stop at a failed [[ … ]], so a module can succeed despite an error`,
      "Install a newer bash, for example with `brew install bash`, put it first on the node's PATH, and restart the node.",
    ),
  ];
}
