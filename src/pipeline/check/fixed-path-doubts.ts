/** Warns about programs that pass the fixed path to a process outside the module. */
import type { ModuleSpec } from '../../core/cell/spec/types.ts';

/** These find a server through the home directory, and would share one that sees another module's files. */
const CALLS_BUILD_SERVER = /(?:^|[\s;&|(/])(gradlew?|bazel(?:isk)?|mvnd|buck2|pants)[ \t]+(.*)/gm;
const WITHOUT_SERVER = /--(?:no-daemon|batch|no-pantsd)\b/;
const MOUNTS_IN_DOCKER = /\bdocker(?:[ -]compose\b| .{0,2000}? (?:-v|--volume|--mount)\b)/;

export function* fixedPathDoubts(module: ModuleSpec, script: string): Generator<string> {
  if (module.container !== undefined) return;
  if (MOUNTS_IN_DOCKER.test(script))
    yield 'Docker cannot mount files from /skein/work, which only the module sees; set `fixed-path: false`';
  if (module.temporaryHome === true || module.sandbox === true) return;
  const call = [...script.matchAll(CALLS_BUILD_SERVER)].find(
    (match) => !WITHOUT_SERVER.test(match[2]!),
  );
  if (call !== undefined)
    yield `with \`fixed-path\`, ${call[1]} may use a daemon that sees the files of another module; add \`home: temporary\``;
}
