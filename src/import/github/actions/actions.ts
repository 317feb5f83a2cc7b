/** Translates a step with `uses`. An action whose effect is not known needs attention. */
import { quote } from '../../../pipeline/text/problems.ts';
import { at, markRead } from '../../yaml-access.ts';
import type { ActionTranslation } from '../action-use.ts';
import type { ActionCall } from './action-call.ts';
import { translateCache } from './caches.ts';
import { CHECKOUT, translateCheckout } from './checkout.ts';
import { translateDownload } from './download.ts';
import { whyNotInlined } from './local-actions.ts';
import { setups, translateSetup } from './setups.ts';
import {
  commandActions,
  omittedActions,
  translateAllGreen,
  translateCommand,
  translateInstall,
  translateOmitted,
  translateRedis,
} from './third-party.ts';
import { translateUpload, UPLOAD } from './upload.ts';

const translators: Readonly<Record<string, (call: ActionCall) => ActionTranslation>> = {
  [CHECKOUT]: translateCheckout,
  [UPLOAD]: translateUpload,
  'actions/download-artifact': translateDownload,
  'actions/cache': translateCache,
  'actions/cache/restore': translateCache,
  'actions/cache/save': translateCache,
  'dtolnay/install': translateInstall,
  're-actors/alls-green': translateAllGreen,
  'supercharge/redis-github-action': translateRedis,
  'taiki-e/install-action': translateInstall,
};

/** Suggested replacements for actions that are not translated. */
const replacements: Readonly<Record<string, string>> = {
  'actions/create-release': 'run `gh release create` in a step',
  'actions/github-script': 'run `gh api` in a step',
  'docker/build-push-action': 'run `docker build` and `docker push` in a step',
  'docker/login-action': 'run `docker login` in a step',
  'pypa/gh-action-pypi-publish': 'run `twine upload` in a step',
  'softprops/action-gh-release': 'run `gh release create` in a step',
};

export function translateAction(call: ActionCall): ActionTranslation {
  const { name, use } = call;
  if (Object.hasOwn(translators, name)) return translators[name]!(call);
  if (Object.hasOwn(setups, name)) return translateSetup(call, setups[name]!);
  if (Object.hasOwn(commandActions, name)) return translateCommand(call, commandActions[name]!);
  if (Object.hasOwn(omittedActions, name)) return translateOmitted(call);
  markRead(at(use.step, 'with'));
  const node = call.nodeOf('uses');
  call.workflow.notes.attention(
    node,
    `the action ${quote(use.uses.split('@')[0]!)} ${whyNotInlined(node) ?? 'is not supported'}`,
    Object.hasOwn(replacements, name) ? replacements[name]! : 'replace it with equivalent commands',
  );
  return {};
}
