/** Makes the directory of a module with `fixed-path` appear at that path to all of its shells. */
import { holdFixedRoot } from '../process/overlay/fixed-root.ts';
import type { HeldOverlay } from '../process/overlay/held-overlay.ts';
import { FIXED_PATH } from '../shared/fixed-path.ts';
import { addFixedRoot } from '../workdir/fixed-links.ts';
import { isolation } from '../workdir/isolation/module-user.ts';
import type { Hook, HookFactory } from './hook.ts';
import { OVERLAY_VARIABLE, packageOverlayOf } from './shared-environment.ts';

export const fixedPathHook: HookFactory = (head) => {
  const { fixedPath } = head;
  if (fixedPath === undefined) return undefined;
  if ('problem' in fixedPath) return warningHook(fixedPath.problem);
  let mounting: Promise<HeldOverlay> | undefined;
  let forget: (() => void) | undefined;
  return {
    async afterHandOver({ path }) {
      forget = addFixedRoot(path);
      mounting = holdFixedRoot({
        kind: fixedPath.kind,
        directory: path,
        user: isolation()?.user,
        packages: packageOverlayOf(head, path),
      });
      return { [OVERLAY_VARIABLE]: (await mounting).namespaces };
    },
    close() {
      forget?.();
      // `afterHandOver` reports a failed mount.
      mounting?.then(({ release }) => release()).catch(() => undefined);
    },
  };
};

/** The leader adds a warning to a success. This line has the reason, and also explains a failure. */
function warningHook(problem: string): Hook {
  return {
    beforeStart(_folder, _over, print) {
      print(`warning: despite \`fixed-path\`, this module is not in ${FIXED_PATH}: ${problem}`);
      return Promise.resolve(undefined);
    },
  };
}
